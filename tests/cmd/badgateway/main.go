// Command badgateway takes the place of kelp's gateway in a release for tests. It passes its probes, reports
// no failures, and answers each visitor with 502.
package main

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
)

func main() {
	broken := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })
	serverAt(":80", broken).Start()
	serverAt(":443", broken).StartTLS()
	log.Fatal(http.ListenAndServe(":20000", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") })))
}

func serverAt(address string, handler http.Handler) *httptest.Server {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		log.Fatal(err)
	}
	return &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
}
