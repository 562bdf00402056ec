// Package external checks the services outside kelp that the API server is told to use: issuers of
// OpenID Connect, and the webhooks for authentication, authorization and audit.
//
// The API server starts without them, and only logs their errors. This package connects as the API
// server does, with the same CAs, credentials and proxies, and sends requests that change nothing.
package external
