package listener

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
)

// machine returns a client with the certificate of a registered node.
func machine(t *testing.T, s *state.Store, name, address string) *http.Client {
	t.Helper()
	cert, key := pair(t, "system:node:"+name)
	own, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	_, hash := registry.Identity(own.Leaf)
	if err := registry.Register(t.Context(), s, registry.Request{Name: name, Role: registry.Agent, Addresses: []netip.Addr{netip.MustParseAddr(address)}, Key: hash}, time.Now()); err != nil {
		t.Fatal(err)
	}
	c := client(true)
	c.Transport.(*http.Transport).TLSClientConfig.Certificates = []tls.Certificate{own}
	return c
}

func TestEvictionClosesConnections(t *testing.T) {
	t.Parallel()
	connect := kinetest.Start(t)
	store := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }, Server: "one"})
	cache := registry.NewCache(store)
	ctx, stop := context.WithCancel(context.Background())
	var following sync.WaitGroup
	following.Go(func() { _ = cache.Run(ctx) })
	defer following.Wait()
	defer stop()
	f := start(t, serving(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, "started")
		if r.URL.Path == "/watch" {
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	}), func(f *Server) { f.opts.Machines, f.apiTimeout = cache, time.Minute })
	upgraded := make(chan error, 1)
	f.Handle("/v1-kelp/tunnel", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		fmt.Fprint(conn, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
		_, err = conn.Read(make([]byte, 1)) // until the connection ends
		upgraded <- err
	}))

	stolen, other := machine(t, store, "stolen", "192.0.2.1"), machine(t, store, "other", "192.0.2.2")
	watch, err := stolen.Get(f.url + "/watch")
	if err != nil || watch.StatusCode != http.StatusOK {
		t.Fatal(watch, err)
	}
	defer watch.Body.Close()
	tunnel := stolen.Transport.(*http.Transport).Clone()
	tunnel.ForceAttemptHTTP2, tunnel.TLSClientConfig.NextProtos = false, []string{"http/1.1"}
	opened, err := (&http.Client{Transport: tunnel}).Get(f.url + "/v1-kelp/tunnel")
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Body.Close()

	if err := registry.Evict(t.Context(), store, "stolen", time.Now()); err != nil {
		t.Fatal(err)
	}
	if text, err := io.ReadAll(watch.Body); err == nil {
		t.Errorf("the watch ended as if all had been sent: %q", text)
	}
	<-upgraded
	if res, body := get(t, stolen, f.url+"/api"); res.StatusCode != http.StatusUnauthorized {
		t.Errorf("an evicted machine gets %s %s", res.Status, body)
	}
	for name, c := range map[string]*http.Client{"another machine": other, "a user": client(true)} {
		if res, body := get(t, c, f.url+"/api"); res.StatusCode != http.StatusOK {
			t.Errorf("%s gets %s %s", name, res.Status, body)
		}
	}
}
