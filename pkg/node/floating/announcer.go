package floating

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/containerd/log"
	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/toggle"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/node/peers"
)

// Options are the options of New.
type Options struct {
	// Kubeconfig is that of kelp on a server, and that of the kubelet on an agent.
	Kubeconfig string
	// ProxyReady returns nil when the node forwards connections to Services. It is nil on a server
	// without a node.
	ProxyReady func(context.Context) error
	// APIReady returns nil while the API server of this machine is ready. It is nil on an agent.
	APIReady func(context.Context) error
	// Removed reports whether a server no longer belongs to the cluster. It is nil on an agent.
	Removed func(server string) bool
	// Standing returns how this machine compares to its peers. It can be nil.
	Standing func() peers.Standing
	// Nodes have the reports of other candidates. It is nil on a server without a node.
	Nodes *nodecache.Cache
}

// Announcer is the component that takes and announces floating addresses on this machine.
type Announcer struct {
	// Enabled is on while the configuration has floating addresses.
	Enabled *toggle.Switch

	opts  Options
	paths config.Paths
	// The signals for the keeper, and for the loop that reads from and writes to the API.
	retarget, resync wakeup.Signal

	mu       sync.Mutex
	machine  machine
	state    state
	targets  []target // of machine and state
	reports  *reports // nil until the interfaces are known
	disputes disputes
	unusable error // why the machine announces nothing
}

// New returns an Announcer that is not yet running.
func New(cfg config.Config, opts Options) *Announcer {
	m := machineOf(cfg, opts.APIReady != nil)
	return &Announcer{Enabled: toggle.New(m.enabled()), opts: opts, paths: cfg.Paths(), machine: m, retarget: wakeup.New(), resync: wakeup.New()}
}

// SetVirtualAddress changes api.virtualAddress on a server. Its certificate must have it already.
func (a *Announcer) SetVirtualAddress(ip netip.Addr) {
	a.mu.Lock()
	a.machine.virtual = ip
	a.targets = a.machine.targets(a.state)
	enabled := a.machine.enabled()
	a.mu.Unlock()
	a.retarget.Send()
	a.Enabled.Set(enabled)
}

// Run keeps the addresses until ctx is done. Then it hands over that of the API, and those of
// Services unless kelp restarts.
func (a *Announcer) Run(ctx context.Context) error {
	f, err := newFilter()
	if err != nil { // no error of the component, because addresses that a router sends need no rules
		log.G(ctx).WithError(err).Warn("cannot announce floating addresses")
		a.mu.Lock()
		a.unusable = err
		a.mu.Unlock()
		<-ctx.Done()
		return nil
	}
	stored, _ := readState(a.paths)
	a.update(ctx, func() { a.state, a.machine.apiReady = stored, false })
	k := &keeper{node: a.machine.node, filter: f, targets: a.currentTargets, observed: a.observed, leaving: stopsForGood, changed: a.retarget, compare: a.opts.Standing}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return k.run(ctx, stored.ips()) })
	group.Go(func() error { return a.sync(ctx, k.hearReported) })
	group.Go(func() error { a.waitForProxy(ctx); return nil })
	group.Go(func() error { a.probeAPI(ctx); return nil })
	return group.Wait()
}

// Remove releases all addresses and deletes their rules, if the machine had some since its boot.
func (a *Announcer) Remove(ctx context.Context) error {
	stored, found := readState(a.paths)
	if !found {
		return nil
	}
	h, err := inspectHost()
	for _, ip := range stored.ips() {
		err = errors.Join(err, h.unassign(ip))
	}
	if err != nil {
		return err
	}
	f, err := newFilter()
	if err != nil {
		return err
	}
	if err := f.ensure(ctx, nil); err != nil {
		return err
	}
	return atomicfile.Remove(a.paths.Floating)
}

// Message returns the addresses that this machine has, or why it announces none.
func (a *Announcer) Message() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	var own []string
	for _, s := range a.state.Addresses {
		if s.Node == a.machine.node {
			own = append(own, s.Address.String())
		}
	}
	switch {
	case a.unusable != nil:
		return fmt.Sprintf("announces no addresses: %v", a.unusable)
	case a.machine.virtual.IsValid() && !a.machine.listens:
		return "does not take api.virtualAddress, because api.bindAddress is set"
	case len(own) > 0:
		return "has " + strings.Join(own, ", ")
	}
	return ""
}

func (a *Announcer) currentTargets() []target {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.targets
}

// update calls change, which may change the machine and the state, and applies the result.
func (a *Announcer) update(ctx context.Context, change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change()
	a.targets = a.machine.targets(a.state)
	a.retarget.Send()
	a.save(ctx)
}

// save writes the state. The caller must hold a.mu.
func (a *Announcer) save(ctx context.Context) {
	if err := atomicfile.WriteJSON(a.paths.Floating, a.state); err != nil {
		log.G(ctx).WithError(err).Warn("failed to store floating addresses")
	}
}

// observed stores the result of a step of the keeper.
func (a *Announcer) observed(ctx context.Context, h host, list []Status) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.EqualFunc(list, a.state.Addresses, Status.equal) {
		a.state.Addresses = list
		a.save(ctx)
	}
	text := func(ranges []netip.Prefix) string {
		r := h.report(ranges).withHeld(a.machine.node, list)
		r.Beat = a.disputes.beat
		return r.text()
	}
	r := reports{node: text(a.machine.pool), server: text(a.machine.apiRanges())}
	if a.reports == nil || r != *a.reports {
		a.reports = &r
		a.resync.Send()
	}
}
