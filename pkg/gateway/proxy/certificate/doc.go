// Package certificate selects the certificate for the server name of a TLS connection.
package certificate
