package peers

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/toggle"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// Options are the settings of a Prober.
type Options struct {
	// Node is the name of this node, which is not probed.
	Node string
	// Nodes are the nodes of the cluster.
	Nodes *nodecache.Cache
	// IPv6 is whether the first IP family of the cluster is IPv6. Only that family is probed.
	IPv6 bool
	// UseExternalIPs is whether nodes reach each other at their external addresses.
	UseExternalIPs bool
	// PodsAnswer is whether each pod answers a probe, or has a NetworkPolicy that rejects it. kelp knows that
	// only of its own network and policies.
	PodsAnswer bool
	// Enabled is whether probes are sent, until Enable changes it.
	Enabled bool
}

// Prober probes the other nodes. It is safe for concurrent use.
type Prober struct {
	opts    Options
	enabled *toggle.Switch
	avoided latest.Value[sets.Set[string]]

	mu       sync.Mutex
	table    table
	nodes    map[string]*corev1.Node // by name
	standing Standing
}

// New returns a Prober that is not running.
func New(opts Options) *Prober {
	return &Prober{opts: opts, enabled: toggle.New(opts.Enabled), table: table{podsAnswer: opts.PodsAnswer}}
}

// Enable starts or stops the probes. Without them, all nodes are Unknown.
func (p *Prober) Enable(on bool) { p.enabled.Set(on) }

// State returns the state of a node. This node is Alive.
func (p *Prober) State(node string) State {
	if node == p.opts.Node {
		return Alive
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if found := p.table.byName[node]; found != nil {
		return found.state
	}
	return Unknown
}

// AvoidedNodes returns the names of the nodes whose pods do not serve this one, which must not be changed,
// and a channel that is closed when they are outdated.
func (p *Prober) AvoidedNodes() (sets.Set[string], <-chan struct{}) {
	nodes, _, changed := p.avoided.Peek()
	return nodes, changed
}

// Standing returns how this node compares to the others.
func (p *Prober) Standing() Standing {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.standing
}

// SilentSince returns when a node became Silent, or the zero time if it has another state.
func (p *Prober) SilentSince(node string) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if found := p.table.byName[node]; found != nil && found.state == Silent {
		return found.lost
	}
	return time.Time{}
}

// Run probes the other nodes until ctx ends. Without other nodes, it only waits for one.
func (p *Prober) Run(ctx context.Context) error { return p.enabled.Run(p.run, nil)(ctx) }

func (p *Prober) run(ctx context.Context) error {
	nodes, err := p.opts.Nodes.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	s, err := openSockets(p.opts.IPv6)
	if err != nil {
		return err
	}
	defer s.close()
	defer health.Forget(ctx)
	defer p.reset()
	var outdated atomic.Bool
	changed := wakeup.New()
	nodes.OnChange(nil, func() {
		outdated.Store(true)
		changed.Send()
	})
	last, peers := time.Now(), 0
	// Settle keeps changes of Nodes from shortening a round.
	return poll.Loop{Changed: changed, Settle: interval}.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		if outdated.Swap(false) {
			list, _ := nodes.Lister().List(labels.Everything()) // a cache returns no error
			peers = p.setPeers(list)
		}
		p.runRound(ctx, s, time.Since(last) > stall)
		health.Report(ctx, health.ProbesUnanswered, p.CheckAnswers())
		last = time.Now()
		if peers == 0 {
			return 0, nil
		}
		return interval, nil
	})
}

// reset forgets all peers.
func (p *Prober) reset() {
	p.avoided.Set(nil)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.table = table{podsOf: p.table.podsOf, podsAnswer: p.table.podsAnswer}
	p.standing = Standing{}
}

// runRound reads the answers to earlier probes, and sends the next ones.
func (p *Prober) runRound(ctx context.Context, s *sockets, stalled bool) {
	faults := map[string]string{}
	p.mu.Lock()
	avoided := p.table.record(s.answers(), stalled)
	p.standing = p.table.compare(avoided)
	own := p.table.rumor(avoided)
	for _, peer := range avoided {
		faults[peer.name] = peer.fault()
	}
	probes := p.table.nextRound()
	p.mu.Unlock()
	for _, next := range probes {
		s.send(ctx, next, own)
	}
	names := sets.KeySet(faults)
	before, _ := p.AvoidedNodes()
	if names.Equal(before) {
		return
	}
	p.avoided.Set(names)
	for name := range names.Difference(before) {
		log.G(ctx).WithField("node", name).WithField("reason", faults[name]).Info("node does not respond; avoiding its pods")
	}
	for name := range before.Difference(names) {
		log.G(ctx).WithField("node", name).Info("no longer avoiding pods of node")
	}
}
