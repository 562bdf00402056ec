package networkpolicy

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	networkinglisters "k8s.io/client-go/listers/networking/v1"
	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/nodewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/toggle"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

const (
	// writeInterval is the minimum time between two transactions: changes come in bursts.
	writeInterval = 100 * time.Millisecond
	// retryInterval is the pause after a failure.
	retryInterval = time.Second
	// removeTimeout limits the attempts to remove the rules of disabled policies.
	removeTimeout = 5 * time.Second
)

// Inputs are the settings that do not come from kelp's configuration.
type Inputs struct {
	// Kubeconfig is the kubelet's.
	Kubeconfig string
	// Socket is where containerd accepts NRI plugins. If it is empty, containers do not wait for their rules.
	Socket string
	// Plugin is the name of the NRI plugin without which containerd creates no containers.
	Plugin string
	// Record is the file that lists the namespaces with policies. It may be empty.
	Record string
	// NFTables is whether nft works on this host.
	NFTables bool
	// WaitUntilReady delays the first listing of policies, to leave the CPU to the kubelet.
	WaitUntilReady func(context.Context)
}

// Enforcer enforces network policies on the pods of this node.
type Enforcer struct {
	cfg       config.Config
	in        Inputs
	enabled   *toggle.Switch
	connected atomic.Bool // to containerd

	policies  *latest.Value[networkinglisters.NetworkPolicyLister] // nil until they have been listed
	changes   *queue                                               // of policies and of pods that containerd reports
	wakeup    wakeup.Signal
	requested atomic.Uint64 // counts changes
	done      *latest.Value[progress]

	mu       sync.Mutex
	failure  error             // why policies are not enforced
	reported map[string]uint64 // by sandbox: the change that adds the pod, 0 if its rules are in place
}

// progress is which changes the rules in place include.
type progress struct {
	changes uint64          // the value of requested
	pending map[string]bool // namespaces with older rules
}

// New returns an Enforcer that is not running.
func New(cfg config.Config, in Inputs) *Enforcer {
	return &Enforcer{
		cfg: cfg, in: in, enabled: toggle.New(cfg.NetworkPolicyEnabled()),
		policies: latest.New[networkinglisters.NetworkPolicyLister](), changes: &queue{},
		wakeup: wakeup.New(), done: latest.New[progress](), reported: map[string]uint64{},
	}
}

// Enable switches the enforcement of policies on or off.
func (e *Enforcer) Enable(on bool) { e.enabled.Set(on) }

var (
	errNotConnected = errors.New("not connected to containerd: new containers cannot start")
	errNotListed    = errors.New("network policies have not been listed yet")
)

// Ready returns nil while new containers can start and the rules match the policies.
func (e *Enforcer) Ready(context.Context) error {
	if e.in.Socket != "" && !e.connected.Load() {
		return errNotConnected
	}
	if !e.enabled.On() {
		return nil
	}
	if err := e.lastFailure(); err != nil {
		return fmt.Errorf("network policies are not enforced: %w", err)
	}
	if _, ok, _ := e.done.Peek(); !ok {
		return errNotListed
	}
	return nil
}

// Message returns what an operator should know although the component is ready.
func (e *Enforcer) Message() string {
	switch {
	case !e.enabled.On():
		return "disabled"
	case !e.in.NFTables:
		return "nft does not work on this host: pods selected by network policies cannot start"
	}
	return ""
}

// Run enforces policies until ctx ends; waitForAPI returns when the API server responds.
// The rules stay. containerd creates containers only while Run is running, also when
// policies are disabled.
func (e *Enforcer) Run(ctx context.Context, waitForAPI func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	var plugin sync.WaitGroup
	defer plugin.Wait()
	defer cancel()
	if e.in.Socket != "" {
		plugin.Go(func() { e.runPlugin(ctx) })
	}
	enforce := func(ctx context.Context) error {
		loop := poll.Loop{Every: retryInterval, Report: func(err error) { e.setFailure(ctx, err) }}
		return loop.Run(ctx, func(ctx context.Context) error {
			if err := waitForAPI(ctx); err != nil {
				return err
			}
			return e.enforce(ctx)
		})
	}
	return e.enabled.Run(enforce, disable)(ctx)
}

// disable removes the rules of policies that are no longer enforced.
func disable(ctx context.Context) error {
	if err := poll.Until(ctx, removeTimeout, removeRules); err != nil && ctx.Err() == nil {
		log.G(ctx).WithError(err).Error("failed to remove rules of disabled network policies")
	}
	return nil
}

// removeRules removes the table, if there is one.
func removeRules(ctx context.Context) error {
	nft, err := knftables.New(knftables.InetFamily, tableName)
	if err != nil {
		// Without a working nft there are no rules.
		log.G(ctx).WithError(err).Debug("no rules of network policies to remove")
		return nil
	}
	tx := nft.NewTransaction()
	table := &knftables.Table{}
	tx.Add(table) // so that there is one to delete
	tx.Delete(table)
	if err := nft.Run(ctx, tx); err != nil {
		return fmt.Errorf("remove rules of network policies: %w", err)
	}
	return nil
}

// lastFailure returns why policies are not enforced, or nil.
func (e *Enforcer) lastFailure() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.failure
}

// setFailure sets why policies are not enforced, or nil, for Ready. It logs each reason once.
func (e *Enforcer) setFailure(ctx context.Context, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil && (e.failure == nil || e.failure.Error() != err.Error()) {
		log.G(ctx).WithError(err).WithField("retry", retryInterval).Error("network policies are not enforced")
	}
	e.failure = err
}

func (e *Enforcer) enforce(ctx context.Context) error {
	e.in.WaitUntilReady(ctx)
	if err := nodewatch.UntilAllowed(ctx, e.in.Kubeconfig, "/apis/networking.k8s.io/v1/networkpolicies?limit=1"); err != nil {
		return err
	}
	client, err := kubeclient.New(e.in.Kubeconfig)
	if err != nil {
		return err
	}
	return e.watchPolicies(ctx, client)
}
