package proxy

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"testing"
)

// No rule could check the path of such a request, and some applications would accept it.
func TestRejectsTargetsWithoutPath(t *testing.T) {
	t.Parallel()
	f := start(t)
	c, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", fmt.Sprintf("%s:%d", loopback, f.http))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := fmt.Fprint(c, "GET x:admin HTTP/1.1\r\nHost: app.example.com\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusBadRequest {
		t.Errorf("got %s", response.Status)
	}
}
