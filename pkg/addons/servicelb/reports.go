package servicelb

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/containerd/log"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/internal/nodeclient"
)

const (
	// reportAge is the maximum age of a report. It limits the number of requests while several
	// Services change.
	reportAge = 2 * time.Second
	// maxPause is the longest pause between two requests to a node that does not respond. It starts
	// with retryInterval and doubles.
	maxPause = time.Minute
	// reportTimeout is the timeout of a request to a node, and allReportsTimeout that of all
	// requests together. A new Service gets the addresses of the other nodes then.
	reportTimeout, allReportsTimeout = 5 * time.Second, 10 * time.Second
	// parallelReports is the number of concurrent requests.
	parallelReports = 32
)

// reports requests the ports in use on nodes: those of processes from the node itself, and host
// ports of pods from the API server.
type reports struct {
	client *nodeclient.Client
	pods   kubernetes.Interface
	maxAge time.Duration
	last   map[string]report // by node
}

type report struct {
	ports inUse         // nil if the node did not respond
	due   time.Time     // of the next request
	pause time.Duration // after the last failed request
}

// of returns the ports in use by node, without nodes that do not respond.
func (r *reports) of(ctx context.Context, nodes []string) map[string]inUse {
	limited, cancel := context.WithTimeout(ctx, allReportsTimeout)
	defer cancel()
	var (
		mu     sync.Mutex
		all    sync.WaitGroup
		slots  = make(chan struct{}, parallelReports)
		next   = map[string]report{}
		failed []string
		reason error
	)
	for _, node := range nodes {
		last := r.last[node]
		if time.Now().Before(last.due) {
			mu.Lock()
			next[node] = last
			mu.Unlock()
			continue
		}
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			ports, err := r.request(limited, node)
			mu.Lock()
			defer mu.Unlock()
			if limited.Err() != nil {
				next[node] = last // the next call tries again
				return
			}
			if err != nil && last.pause == 0 {
				failed, reason = append(failed, node), err
			}
			next[node] = last.next(ports, err, r.maxAge)
		})
	}
	all.Wait()
	r.last = next
	if len(failed) > 0 {
		log.G(ctx).WithError(reason).WithField("node", failed[0]).WithField("count", len(failed)).Warn("failed to list ports in use on nodes")
	}
	found := map[string]inUse{}
	for node, have := range next {
		if have.ports != nil {
			found[node] = have.ports
		}
	}
	return found
}

// next returns the report after a request.
func (r report) next(ports inUse, err error, maxAge time.Duration) report {
	if err == nil {
		return report{ports: ports, due: time.Now().Add(maxAge)}
	}
	pause := min(max(2*r.pause, retryInterval), maxPause)
	return report{due: time.Now().Add(pause), pause: pause}
}

// request returns the ports in use on a node.
func (r *reports) request(ctx context.Context, node string) (inUse, error) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	text, err := r.client.Do(ctx, http.MethodGet, ServerPath+url.PathEscape(node))
	if err != nil {
		return nil, err
	}
	var ports []Port
	if err := json.Unmarshal([]byte(text), &ports); err != nil {
		return nil, fmt.Errorf("read listening ports: %w", err)
	}
	found, err := hostPorts(ctx, r.pods, node)
	if err != nil {
		return nil, err
	}
	for _, p := range ports {
		found.add(p, "a process")
	}
	return found, nil
}
