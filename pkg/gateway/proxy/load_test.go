package proxy

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// load are clients that send requests. Each request must succeed.
type load struct {
	*fixture
	count   atomic.Int64
	each    [8]atomic.Int64 // finished requests by client
	client  *http.Client
	clients sync.WaitGroup
	cancel  context.CancelFunc
}

// load starts clients. Every nth request has a body, or none if n is 0.
func (f *fixture) load(path string, nth int) *load {
	l := &load{fixture: f}
	var ctx context.Context
	ctx, l.cancel = context.WithCancel(f.Context())
	l.client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: len(l.each)}}
	for i := range len(l.each) {
		l.clients.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				method, body := http.MethodGet, ""
				if nth > 0 && n%nth == i%nth {
					method, body = http.MethodPost, "order"
				}
				r, err := http.NewRequestWithContext(f.Context(), method, f.url(f.http, path), strings.NewReader(body))
				if err == nil {
					err = status(l.client.Do(r))
				}
				if err != nil {
					f.Errorf("%s request failed after %d others: %s", method, l.count.Load(), err)
					return
				}
				l.count.Add(1)
				l.each[i].Add(1)
			}
		})
	}
	return l
}

// more waits until there were some more requests, and all requests that were open have finished.
func (l *load) more() {
	l.Helper()
	before := l.count.Load()
	var each []int64
	for i := range len(l.each) {
		each = append(each, l.each[i].Load())
	}
	l.eventually("there are more requests", func() error {
		if n := l.count.Load() - before; n < 50 && !l.Failed() {
			return fmt.Errorf("%d", n)
		}
		for i, n := range each {
			if l.each[i].Load() == n && !l.Failed() {
				return fmt.Errorf("client %d has not finished its request", i)
			}
		}
		return nil
	})
}

func (l *load) stop() {
	l.cancel()
	l.clients.Wait()
	l.client.CloseIdleConnections() // any earlier, it could fail the last request of a client
}

// pod is a backend that stops like a pod: it becomes unready, and then closes its connections.
type pod struct {
	*http.Server
	address string
}

func newPod(f *fixture) *pod {
	port := reservePort(f.T)
	p := &pod{address: fmt.Sprintf("%s:%d", loopback, port), Server: &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(w, r.Body)
	})}}
	p.Addr = p.address
	go func() { _ = p.ListenAndServe() }()
	f.eventually("the pod responds", func() error { return status(http.Get("http://" + p.address)) })
	return p
}

func TestRollingBackendsDropNoRequests(t *testing.T) {
	t.Parallel()
	f := start(t)
	pods := []*pod{newPod(f), newPod(f)}
	f.service("web", pods[0].address, pods[1].address)
	f.route("web", prefix("/web", "web"))
	f.eventually("the route is served", func() error { return status(http.Get(f.url(f.http, "/web"))) })
	clients := f.load("/web", 4)
	for range 6 {
		replacement := newPod(f)
		old := pods[0]
		pods = []*pod{pods[1], replacement}
		f.service("web", pods[0].address, pods[1].address)
		clients.more()
		if err := old.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	clients.stop()
	// The EndpointSlice of a pod that crashes is updated later. Requests that only read are repeated.
	clients = f.load("/web", 0)
	clients.more()
	if err := pods[0].Close(); err != nil {
		t.Fatal(err)
	}
	clients.more()
	clients.stop()
	f.eventually("the crashed pod is avoided", func() error { return status(http.Get(f.url(f.http, "/web"))) })
	for _, p := range pods {
		_ = p.Close()
	}
}

// The last old pod of a Deployment can stop before the gateway knows the new one.
func TestRequestWaitsForTheNextPod(t *testing.T) {
	t.Parallel()
	f := start(t)
	old, replacement := newPod(f), newPod(f)
	f.service("web", old.address)
	f.route("web", prefix("/web", "web"))
	f.eventually("the route is served", func() error { return status(http.Get(f.url(f.http, "/web"))) })
	_ = old.Close()
	// The gateway waits for one second. A slow machine can need longer to add the pod, so try again then.
	f.eventually("a request reaches the next pod", func() error {
		f.service("web", old.address)
		started, result := time.Now(), make(chan error, 1)
		go func() { result <- status(isolated.Get(f.url(f.http, "/web"))) }()
		poll.Pause(t.Context(), 100*time.Millisecond)
		f.service("web", replacement.address)
		err := <-result
		if err != nil && time.Since(started) < time.Second {
			t.Fatalf("the request did not wait: %s", err)
		}
		return err
	})
	_ = replacement.Close()
}

func TestChangesDropNoRequests(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.service("web", backendFor(t, func(http.ResponseWriter, *http.Request) {}))
	f.route("web", prefix("/web", "web"))
	f.eventually("the route is served", func() error { return status(http.Get(f.url(f.http, "/web"))) })
	clients := f.load("/web", 4)
	extra := reservePort(t)
	for i := range 20 {
		name := fmt.Sprintf("other-%d", i)
		f.route(name, prefix("/"+name, "missing"))
		changed := prefix("/web", "web")
		changed.Name = name
		f.route("web", changed)
		if i%5 == 0 {
			f.documents.Update(document(routing.KindListener, "extra", routing.Listener{Parent: "Gateway/shop/extra", Name: "extra", Port: extra, Protocol: routing.HTTP}))
			f.eventually("the new port is open", func() error {
				if r, err := http.Get(f.url(extra, "/")); err != nil || r.StatusCode != http.StatusNotFound {
					return fmt.Errorf("%v %w", r, err)
				}
				return nil
			})
		}
		clients.more()
		f.documents.Delete(document(routing.KindRoute, name, nil))
		f.documents.Delete(document(routing.KindListener, "extra", nil))
	}
	clients.stop()
}

func TestShutdownDropsNoRequests(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.service("web", backendFor(t, func(_ http.ResponseWriter, r *http.Request) { poll.Pause(r.Context(), time.Millisecond) }))
	f.route("web", prefix("/web", "web"))
	f.eventually("the route is served", func() error { return status(http.Get(f.url(f.http, "/web"))) })
	clients := f.load("/web", 4)
	clients.more()
	f.draining.Store(true) // what happens first after SIGTERM
	if err := status(http.Get(f.url(f.manage, "/readyz"))); err == nil {
		t.Error("the gateway is ready while it shuts down")
	}
	clients.more() // it accepts connections until kube-proxy knows that
	clients.stop()
	slow := make(chan error, 1)
	f.service("slow", backendFor(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "first part ")
		_ = http.NewResponseController(w).Flush()
		f.stop()
		f.eventually("the port is closed", func() error {
			if r, err := http.Get(f.url(f.http, "/")); err == nil {
				return fmt.Errorf("status %d", r.StatusCode)
			}
			return nil
		})
		_, _ = io.WriteString(w, "second part")
	}))
	f.route("slow", prefix("/slow", "slow"))
	f.eventually("the slow route is served", func() error {
		if n := f.current.Load().routes; n < 2 {
			return fmt.Errorf("there are %d routes", n)
		}
		return nil
	})
	go func() {
		response, err := http.Get(f.url(f.http, "/slow"))
		if err == nil {
			defer response.Body.Close()
			var text []byte
			if text, err = io.ReadAll(response.Body); err == nil && string(text) != "first part second part" {
				err = fmt.Errorf("got %q", text)
			}
		}
		slow <- err
	}()
	if err := <-slow; err != nil {
		t.Errorf("a request that was open during the shutdown failed: %s", err)
	}
}

func TestInvalidRouteAffectsNoOthers(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.service("web", backendFor(t, func(http.ResponseWriter, *http.Request) {}))
	invalid := prefix("/invalid", "web")
	invalid.AllowedSources = []string{"not a CIDR"}
	expression := prefix("/", "web")
	expression.Matches = []routing.Match{{Path: &routing.ValueMatch{Type: routing.RegularExpression, Value: "("}}}
	f.route("invalid", invalid, expression, prefix("/valid", "web"))
	f.route("web", prefix("/web", "web"))
	f.documents.Update(document(routing.KindRoute, "broken", "not a route"))
	f.eventually("the other routes are served", func() error { return status(http.Get(f.url(f.http, "/web"))) })
	for path, want := range map[string]int{"/invalid": 500, "/valid": 200, "/web": 200, "/other": 404} {
		response, err := isolated.Get(f.url(f.http, path))
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("%s has the status %d, want %d", path, response.StatusCode, want)
		}
	}
}
