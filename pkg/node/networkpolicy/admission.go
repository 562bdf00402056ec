package networkpolicy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/containerd/log"
	"github.com/containerd/nri/pkg/api"
	"github.com/containerd/nri/pkg/stub"
	"k8s.io/apimachinery/pkg/labels"
	networkinglisters "k8s.io/client-go/listers/networking/v1"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// A new pod's containers start when its rules are in place. The API server knows the pod's
// address only when they run, so containerd reports it, through NRI. containerd refuses to
// create a container when the plugin rejects it, does not respond or is not connected.

// admitTimeout is how long a container waits for the rules of its pod. It is shorter than
// containerd.PluginTimeout, after which containerd closes the connection.
const admitTimeout = 4 * time.Second

// The reasons to reject a container. The kubelet creates it again.
var (
	errNoRules    = errors.New("rules of network policies are not in place: see kelp's log")
	errNoPolicies = errors.New("network policies have not been read from the API server yet")
)

// runPlugin keeps the plugin connected to containerd until ctx ends.
func (e *Enforcer) runPlugin(ctx context.Context) {
	const warning = "lost connection to containerd: new containers cannot start"
	_ = poll.Retry(ctx, warning, poll.Backoff{Min: retryInterval}, e.connect) // fails only when ctx ends
}

func (e *Enforcer) connect(ctx context.Context) error {
	defer e.connected.Store(false)
	open, closed := context.WithCancel(ctx)
	defer closed()
	dial := func(socket string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
		if err != nil {
			return nil, err
		}
		return &watchedConn{conn, closed}, nil
	}
	p, err := stub.New(&plugin{e}, stub.WithPluginName(e.in.Plugin), stub.WithPluginIdx("00"), stub.WithSocketPath(e.in.Socket), stub.WithDialer(dial), stub.WithLogger(debugLogger{}))
	if err != nil {
		return fmt.Errorf("create NRI plugin: %w", err)
	}
	// After its registration, the stub waits forever to be configured, also if containerd has closed
	// the connection, as it does with slow plugins. Configure ends that wait.
	defer context.AfterFunc(open, func() {
		if service, ok := p.(api.PluginService); ok && !e.connected.Load() {
			_, _ = service.Configure(ctx, &api.ConfigureRequest{}) // Run returns the error of the connection
		}
	})()
	if err := p.Run(ctx); err != nil {
		return fmt.Errorf("run NRI plugin: %w", err)
	}
	return errors.New("containerd closed the connection")
}

// watchedConn calls closed when the connection can no longer be read.
type watchedConn struct {
	net.Conn
	closed func()
}

// Read implements net.Conn.
func (c *watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		c.closed()
	}
	return n, err
}

// plugin has the functions that containerd calls.
type plugin struct{ e *Enforcer }

var (
	_ stub.SynchronizeInterface                 = (*plugin)(nil)
	_ stub.RunPodInterface                      = (*plugin)(nil)
	_ stub.ValidateContainerAdjustmentInterface = (*plugin)(nil)
	_ stub.StopPodInterface                     = (*plugin)(nil)
	_ stub.RemovePodInterface                   = (*plugin)(nil)
)

// Synchronize is called when containerd has accepted the plugin. Pods may have been removed while it
// was not connected: others can get their addresses.
func (p *plugin) Synchronize(_ context.Context, existing []*api.PodSandbox, _ []*api.Container) ([]*api.ContainerUpdate, error) {
	for _, sandbox := range p.e.reportedPods() {
		if !slices.ContainsFunc(existing, func(s *api.PodSandbox) bool { return s.GetId() == sandbox }) {
			p.e.deletePod(sandbox)
		}
	}
	p.e.connected.Store(true)
	return nil, nil
}

// RunPodSandbox is called when a pod has its addresses and no container yet. The rules are
// written while the kubelet prepares the first container.
func (p *plugin) RunPodSandbox(_ context.Context, sandbox *api.PodSandbox) error {
	if policies, _, _ := p.e.policies.Peek(); policies != nil && p.e.isolates(sandbox) {
		p.e.addPod(policies, sandbox)
	}
	return nil
}

// ValidateContainerAdjustment is called before each container is created. Unlike for all
// other functions, containerd does not ignore a timeout of this one.
func (p *plugin) ValidateContainerAdjustment(ctx context.Context, req *api.ValidateContainerAdjustmentRequest) error {
	return p.e.admit(ctx, req.GetPod())
}

// StopPodSandbox is called before other pods can get the addresses.
func (p *plugin) StopPodSandbox(_ context.Context, sandbox *api.PodSandbox) error {
	p.e.deletePod(sandbox.GetId())
	return nil
}

// RemovePodSandbox is also called for a sandbox that was not stopped.
func (p *plugin) RemovePodSandbox(_ context.Context, sandbox *api.PodSandbox) error {
	p.e.deletePod(sandbox.GetId())
	return nil
}

// isolates reports whether policies can apply to a pod. They do not apply in the host's
// network, where a pod has no address of its own.
func (e *Enforcer) isolates(sandbox *api.PodSandbox) bool {
	return e.enabled.On() && len(sandbox.GetIps()) > 0
}

// admit returns nil when the rules of a pod are in place.
func (e *Enforcer) admit(ctx context.Context, sandbox *api.PodSandbox) error {
	if !e.isolates(sandbox) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, admitTimeout)
	defer cancel()
	policies, listed := e.lister(ctx)
	if !listed && e.startsOffline(sandbox) {
		return nil
	} else if !listed {
		return errNoPolicies
	}
	change := e.addPod(policies, sandbox)
	for change > 0 {
		done, _, next := e.done.Peek()
		if done.changes >= change && !done.pending[sandbox.GetNamespace()] {
			e.markAdmitted(sandbox.GetId())
			return nil
		}
		if e.lastFailure() != nil {
			return errNoRules // containerd handles no other pod of this node meanwhile: do not wait
		}
		select {
		case <-next:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", errNoRules, ctx.Err())
		}
	}
	return nil
}

// lister waits until the policies have been listed, or ctx ends.
func (e *Enforcer) lister(ctx context.Context) (policies networkinglisters.NetworkPolicyLister, listed bool) {
	for {
		policies, _, next := e.policies.Peek()
		if policies != nil {
			return policies, true
		}
		select {
		case <-next:
		case <-ctx.Done():
			return nil, false
		}
	}
}

// addPod adds a pod that the API server may not know yet. It returns the change to wait
// for, or 0 if the rules are in place or no policy can select the pod.
func (e *Enforcer) addPod(policies networkinglisters.NetworkPolicyLister, sandbox *api.PodSandbox) uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	if change, added := e.reported[sandbox.GetId()]; added {
		return change
	}
	if all, err := policies.NetworkPolicies(sandbox.GetNamespace()).List(labels.Everything()); err == nil && len(all) == 0 {
		return 0
	}
	pod := &Pod{Namespace: sandbox.GetNamespace(), Name: sandbox.GetName(), Labels: sandbox.GetLabels(), Local: true, Created: time.Now()}
	for _, text := range sandbox.GetIps() {
		if ip, err := netip.ParseAddr(text); err == nil {
			pod.IPs = append(pod.IPs, ip)
		}
	}
	change := e.queueChange(e.changes, func(s *state) {
		e.updatePolicies(s, pod.Namespace)
		s.setWaitingPod(sandbox.GetId(), pod)
	})
	e.reported[sandbox.GetId()] = change
	return change
}

// markAdmitted notes that the rules of a pod are in place: its next containers do not wait.
func (e *Enforcer) markAdmitted(sandbox string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, added := e.reported[sandbox]; added {
		e.reported[sandbox] = 0
	}
}

// updatePolicies adds the policies of a namespace: the lister can be ahead of the events.
func (e *Enforcer) updatePolicies(s *state, namespace string) {
	policies, _, _ := e.policies.Peek()
	if policies == nil {
		return
	}
	if all, err := policies.NetworkPolicies(namespace).List(labels.Everything()); err == nil {
		for _, p := range all {
			s.setPolicy(p)
		}
	}
}

// reportedPods returns the sandboxes of the pods that addPod has added.
func (e *Enforcer) reportedPods() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Collect(maps.Keys(e.reported))
}

func (e *Enforcer) deletePod(sandbox string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, added := e.reported[sandbox]; added {
		delete(e.reported, sandbox)
		e.queueChange(e.changes, func(s *state) { s.deleteWaitingPod(sandbox) })
	}
}

// debugLogger logs only for debugging: runPlugin logs the error that matters.
type debugLogger struct{}

// Debugf logs nothing.
func (debugLogger) Debugf(context.Context, string, ...any) {}

// Infof logs nothing.
func (debugLogger) Infof(context.Context, string, ...any) {}

// Warnf logs with level debug.
func (debugLogger) Warnf(ctx context.Context, format string, args ...any) {
	log.G(ctx).Debugf(format, args...)
}

// Errorf logs with level debug.
func (debugLogger) Errorf(ctx context.Context, format string, args ...any) {
	log.G(ctx).Debugf(format, args...)
}
