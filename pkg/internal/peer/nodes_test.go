package peer

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
)

// clientOf returns a client whose own server is the first handler.
func clientOf(t *testing.T, handlers ...http.HandlerFunc) *Nodes {
	t.Helper()
	var addresses []string
	for _, h := range handlers {
		server := httptest.NewTLSServer(h)
		t.Cleanup(server.Close)
		addresses = append(addresses, server.Listener.Addr().String())
	}
	config := &rest.Config{Host: "https://" + addresses[0], TLSClientConfig: rest.TLSClientConfig{Insecure: true}}
	client, err := NewNodes(config, func(context.Context) ([]string, error) { return addresses[1:], nil })
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func broken(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Length", "100")
	_, _ = io.WriteString(w, "part")
}

func TestLongResponsesAreNeverCut(t *testing.T) {
	t.Parallel()
	client := clientOf(t, http.NotFound, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(make([]byte, maxResponse+1))
	})
	if text, err := client.Do(t.Context(), http.MethodGet, "/"); !errors.Is(err, errTooLong) || errors.Is(err, ErrUnreachable) {
		t.Errorf("Do returned %d bytes and %v", len(text), err)
	}
	answer, err := client.Open(t.Context(), http.MethodGet, "/")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Close()
	if n, err := io.Copy(io.Discard, answer); n != maxResponse+1 || err != nil {
		t.Errorf("Open returned %d bytes and %v", n, err)
	}
}

func TestBrokenResponses(t *testing.T) {
	t.Parallel()
	client := clientOf(t, broken, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "whole\n") })
	if text, err := client.Do(t.Context(), http.MethodGet, "/"); text != "whole" || err != nil {
		t.Errorf("Do returned %q and %v, want the response of the next server", text, err)
	}
	answer, err := client.Open(t.Context(), http.MethodGet, "/")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Close()
	if _, err := io.ReadAll(answer); err == nil || !strings.Contains(err.Error(), "read response of 127.0.0.1") {
		t.Errorf("got %v, want an error that names the server", err)
	}
}
