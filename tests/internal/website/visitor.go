package website

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// interval is the time between the requests of a visitor.
	interval = 200 * time.Millisecond
	// Timeout is how long a visitor waits for a page.
	Timeout = 10 * time.Second
)

// ErrWrongPage is the error for a response with the status 200 from another site.
var ErrWrongPage = errors.New("got the page of another site")

// Target is a way to a site.
type Target struct {
	Site    Site
	Address string // of a gateway, or of the site's Service
	Dial    func(ctx context.Context, network, address string) (net.Conn, error)
}

// Get requests the page on a new connection, and returns the node that has served it.
func (t Target) Get(ctx context.Context) (node string, err error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+t.Address+"/", nil)
	if err != nil {
		return "", err
	}
	request.Host = t.Site.Name + ".example.com"
	transport := &http.Transport{DialContext: t.Dial, DisableKeepAlives: true}
	defer transport.CloseIdleConnections() // ends a dial that still waits
	response, err := transport.RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	switch page := strings.TrimSpace(string(body)); {
	case err != nil:
		return "", err
	case response.StatusCode != http.StatusOK:
		return "", fmt.Errorf("%s: %s", response.Status, page)
	case page != t.Site.page():
		return "", fmt.Errorf("%w: %q, want %q", ErrWrongPage, page, t.Site.page())
	}
	return response.Header.Get("Node"), nil
}

// Visitor starts five requests a second, also while earlier ones wait.
type Visitor struct {
	stop    context.CancelFunc
	running sync.WaitGroup

	mu  sync.Mutex
	log Log
}

// Visit starts a visitor. The caller must call Stop.
func (t Target) Visit(ctx context.Context) *Visitor {
	visiting, stop := context.WithCancel(ctx)
	v := &Visitor{stop: stop}
	v.running.Go(func() {
		for ticks := time.Tick(interval); visiting.Err() == nil; <-ticks {
			v.running.Go(func() { v.request(ctx, t) })
		}
	})
	return v
}

func (v *Visitor) request(ctx context.Context, t Target) {
	v.mu.Lock()
	i, sent := len(v.log), time.Now()
	v.log = append(v.log, Request{Sent: sent})
	v.mu.Unlock()
	node, err := t.Get(ctx)
	v.mu.Lock()
	defer v.mu.Unlock()
	v.log[i] = Request{Sent: sent, Took: time.Since(sent), Node: node, Err: err}
}

// Log returns the requests before the first one that still waits.
func (v *Visitor) Log() Log {
	v.mu.Lock()
	defer v.mu.Unlock()
	if i := slices.IndexFunc(v.log, func(r Request) bool { return r.Took == 0 }); i >= 0 {
		return slices.Clone(v.log[:i])
	}
	return slices.Clone(v.log)
}

// Stop waits for the requests that have started, and returns all. It can be called again.
func (v *Visitor) Stop() Log {
	v.stop()
	v.running.Wait()
	return v.Log()
}
