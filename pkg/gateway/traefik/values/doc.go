// Package values reads the values of Traefik's Helm chart, in the forms of its versions 9 to 41:
//
//	values, arguments, variables ─► options ─► Settings: what the gateway applies, and what is lost
//
// An option is harmless only if a rule says so. Messages never contain values, which can be secret.
package values
