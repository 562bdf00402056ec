// Package dns01 writes the TXT records of the ACME challenge DNS-01 through Cloudflare's API, with
// updates of RFC 2136, or with a program. It also finds the name of a record, and checks whether the
// name servers have it.
package dns01
