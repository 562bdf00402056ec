// Package snippet translates snippets of ingress-nginx, which are parts of the configuration of nginx,
// into steps of a rule. It knows the directives that set headers, redirect, and allow or deny addresses.
//
// Other directives are problems for an event. One that may limit access closes its location, or the
// whole Ingress if it is outside of one.
package snippet
