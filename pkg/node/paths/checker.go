package paths

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/node/firewall"
	"github.com/kelp-project/kelp/pkg/node/network"
	"github.com/kelp-project/kelp/pkg/node/peers"
)

const (
	interval      = time.Minute
	retryInterval = 10 * time.Second
	// grace is longer than Kubernetes needs to notice a dead node.
	grace       = time.Minute
	readTimeout = 10 * time.Second
)

// Inputs are what other components know.
type Inputs struct {
	Network   func() *network.Node
	Nodes     *nodecache.Cache
	Service   func(types.NamespacedName) (*corev1.Service, []*discoveryv1.EndpointSlice)
	PeerState func(node string) peers.State
	Connect   func() (kubernetes.Interface, error)
}

// Checker tries the paths of this node.
type Checker struct {
	cfg      config.Config
	in       Inputs
	wake     wakeup.Signal
	running  atomic.Bool
	requests atomic.Int64
	last     latest.Value[answer]
	deployed sync.Map // the services that have had an endpoint

	pod          *pod
	failingSince time.Time
	silentSince  map[string]time.Time // of ready nodes
}

// answer is a report that is newer than a number of requests.
type answer struct {
	Report
	requests int64
}

// New returns a Checker that is not running.
func New(cfg config.Config, in Inputs) *Checker {
	return &Checker{cfg: cfg, in: in, wake: wakeup.New()}
}

// Run tries the paths each minute and on request, until ctx ends. The network must have been ready.
func (c *Checker) Run(ctx context.Context) error {
	nodes, err := c.in.Nodes.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	defer health.Forget(ctx)
	defer func() { c.pod.close(); c.pod = nil }()
	c.running.Store(true)
	defer c.running.Store(false)
	loop := poll.Loop{Backoff: poll.Backoff{Min: retryInterval, Max: interval}, Changed: c.wake, Warning: "pod network does not work"}
	return loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		before, _, _ := c.last.Peek()
		requests := c.requests.Load()
		list, _ := nodes.Lister().List(labels.Everything()) // a cache returns no error
		report := c.confirm(c.try(ctx, list, requests > before.requests), time.Now())
		var problem error
		if report.Confirmed {
			problem = *report.Problem
		}
		health.Report(ctx, health.PathBlocked, problem)
		c.last.Set(answer{report, requests})
		if report.NotReady {
			return retryInterval, problem
		}
		return interval, problem
	})
}

// confirm confirms a problem that lasts.
func (c *Checker) confirm(r Report, now time.Time) Report {
	if r.Problem == nil {
		c.failingSince = time.Time{}
		return r
	}
	c.failingSince = cmp.Or(c.failingSince, now)
	r.Problem.Since, r.Confirmed = c.failingSince, r.Confirmed || now.Sub(c.failingSince) >= grace
	return r
}

// try tries all paths at the same time.
func (c *Checker) try(ctx context.Context, nodes []*corev1.Node, asked bool) Report {
	if node := c.in.Network(); c.pod == nil || c.pod.node != node || !c.pod.intact() {
		c.pod.close()
		var err error
		if c.pod, err = newPod(node); err != nil {
			return waiting(err.Error())
		}
	}
	tries := c.plan(ctx, nodes, asked)
	results := make([]Result, len(tries))
	var wg sync.WaitGroup
	for i, try := range tries {
		wg.Go(func() { results[i] = try() })
	}
	wg.Wait()
	return summarize(results)
}

func (c *Checker) plan(ctx context.Context, nodes []*corev1.Node, asked bool) (tries []func() Result) {
	alive, version := map[string]bool{}, ""
	for _, n := range nodes {
		alive[n.Name] = nodefacts.Ready(n) && c.in.PeerState(n.Name) != peers.Silent
		if n.Name == c.cfg.Node.Name {
			alive[n.Name], version = true, n.Status.NodeInfo.KubeletVersion
		}
	}
	severed := c.findSevered(ctx, nodes, time.Now())
	rules := sync.OnceValue(func() firewall.Rules { return readRules(ctx) })
	hosts := firewall.Hosts(c.cfg)
	for _, cidr := range c.pod.node.PodCIDRs {
		i := slices.IndexFunc(hosts, func(h firewall.Host) bool { return h.Pods.Overlaps(cidr) })
		if i < 0 {
			continue
		}
		t := trial{
			Checker: c, host: hosts[i], cidr: cidr, peers: peersOf(nodes, c.cfg.Node.Name, cidr.Addr().Is4()),
			dead: func(node string) bool { return !alive[node] }, rules: rules, asked: asked,
		}
		if c.cfg.KubeProxyEnabled() {
			for _, s := range []service{api, dns, gateway} {
				tries = append(tries, func() Result { return t.tryService(ctx, s) })
			}
		}
		for _, p := range choose(t.peers, version, t.dead) {
			tries = append(tries, func() Result { return t.tryPeer(ctx, p) })
		}
		for _, p := range choose(t.peers, version, func(node string) bool { return !severed.Has(node) }) {
			tries = append(tries, func() Result { return t.trySevered(ctx, p) })
		}
	}
	return tries
}

func readRules(ctx context.Context) firewall.Rules {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	rules, err := firewall.Read(ctx)
	if err != nil {
		log.G(ctx).WithError(err).Debug("failed to read some firewall rules")
	}
	return rules
}
