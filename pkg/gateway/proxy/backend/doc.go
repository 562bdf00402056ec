// Package backend sends requests to the endpoints of Services:
//
//	Services   the ready endpoints of each port, from EndpointSlices
//	Upstream   chooses an endpoint for a request, and retries it on others
//	Client     connections with HTTP/1.1, with HTTP/2 without TLS, or with TLS
//
// The gateway connects to pods, and not to the ClusterIP, so it notices at once which of them does
// not respond. If a connection fails, the request goes to another endpoint, which clients do not
// notice. Such an endpoint gets no new requests for some seconds unless there is no other. Nor does one
// that begins no response while others do, but that one keeps its open requests and sticky sessions.
package backend
