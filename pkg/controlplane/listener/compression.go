package listener

import (
	"net/http"
	"net/netip"
	"strings"
)

// skipLocalCompression keeps the watches of this machine's informers uncompressed. Each would hold the
// state of gzip, and take a compressor for each bookmark.
func skipLocalCompression(r *http.Request) {
	if !strings.Contains(r.URL.RawQuery, "sendInitialEvents=true") {
		return
	}
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	if err == nil && client.Addr().IsLoopback() {
		r.Header.Del("Accept-Encoding")
	}
}
