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
	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// reportAge is the maximum age of a report. It limits the number of requests while several
	// Services change.
	reportAge = 2 * time.Second
	// maxPause is the longest pause between two requests to a node that does not respond. It starts
	// with retryInterval and doubles.
	maxPause = time.Minute
	// reportTimeout is the timeout of a request to a node.
	reportTimeout = 5 * time.Second
	// patience is how long a decision waits for reports. A new Service gets the addresses of the nodes
	// that have responded then, and the others later.
	patience = 500 * time.Millisecond
	// parallelReports is the number of concurrent requests.
	parallelReports = 32
)

// reports requests the ports in use on nodes: those of processes from the node itself, and host
// ports of pods from the API server.
type reports struct {
	client *peer.Nodes
	pods   kubernetes.Interface
	maxAge time.Duration
	late   func() // is called when a report has changed after the patience

	running sync.WaitGroup
	mu      sync.Mutex
	last    map[string]report // by node
}

// usage contains the ports in use on a node.
type usage struct {
	users     inUse
	listening []Port // those of processes, also if a pod has the same host port
}

type report struct {
	asked  bool          // whether a request is under way
	ports  *usage        // nil if the node did not respond
	due    time.Time     // of the next request
	pause  time.Duration // after the last failed request
	pauses func() time.Duration
}

// of returns the ports in use by node, without nodes that do not respond. Awaited contains those that
// may still do so. Their requests go on until ctx is done.
func (r *reports) of(ctx context.Context, nodes []string) (found map[string]usage, awaited map[string]bool) {
	due := r.due(nodes)
	waiting, cancel := context.WithTimeout(ctx, patience)
	r.running.Go(func() {
		defer cancel()
		r.ask(ctx, due, func() bool { return waiting.Err() != nil })
	})
	<-waiting.Done()

	r.mu.Lock()
	defer r.mu.Unlock()
	found, awaited = map[string]usage{}, map[string]bool{}
	for _, node := range nodes {
		if have := r.last[node]; have.asked {
			awaited[node] = true
		} else if have.ports != nil {
			found[node] = *have.ports
		}
	}
	return found, awaited
}

// due returns the nodes that must be asked, and forgets all but the given ones.
func (r *reports) due(nodes []string) (due []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := make(map[string]report, len(nodes))
	for _, node := range nodes {
		last := r.last[node]
		if !last.asked && !time.Now().Before(last.due) {
			last.asked, due = true, append(due, node)
		}
		next[node] = last
	}
	r.last = next
	return due
}

// ask requests the reports of nodes.
func (r *reports) ask(ctx context.Context, nodes []string, isLate func() bool) {
	var (
		all    errgroup.Group
		failed []string
		reason error
	)
	all.SetLimit(parallelReports)
	for _, node := range nodes {
		all.Go(func() error {
			ports, err := r.request(ctx, node)
			r.mu.Lock()
			defer r.mu.Unlock()
			last := r.last[node]
			if err != nil && last.pause == 0 {
				failed, reason = append(failed, node), err
			}
			r.last[node] = last.next(ports, err, r.maxAge)
			if isLate() && (err == nil || last.ports != nil) {
				r.late()
			}
			return nil
		})
	}
	_ = all.Wait() // no function fails
	if len(failed) > 0 && ctx.Err() == nil {
		log.G(ctx).WithError(reason).WithField("node", failed[0]).WithField("count", len(failed)).Warn("failed to list ports in use on nodes")
	}
}

// next returns the report after a request.
func (r report) next(ports *usage, err error, maxAge time.Duration) report {
	if err == nil {
		return report{ports: ports, due: time.Now().Add(maxAge)}
	}
	if r.pauses == nil {
		r.pauses = poll.Backoff{Min: retryInterval, Max: maxPause}.Pauses()
	}
	pause := r.pauses()
	return report{due: time.Now().Add(pause), pause: pause, pauses: r.pauses}
}

// request returns the ports in use on a node.
func (r *reports) request(ctx context.Context, node string) (*usage, error) {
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
	return &usage{users: found, listening: ports}, nil
}
