// Package localapi serves kelp's unix socket, which only root can use. It works while the API
// server is down.
//
// Server answers GET /status with the state of the components, and serves the handlers that other
// packages register. Ask and Call are the client.
package localapi
