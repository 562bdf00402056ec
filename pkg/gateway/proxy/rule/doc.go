// Package rule serves the requests of a rule: it checks the client, applies the filters, and forwards
// the request to a backend.
//
// Compile prepares everything that does not depend on the request. If a rule is invalid, it responds
// with the status 500, and the other rules of the route work.
package rule
