package proxy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/component-base/configz"
	"k8s.io/kubernetes/cmd/kube-proxy/app"
	proxyconfig "k8s.io/kubernetes/pkg/proxy/apis/config"
	"k8s.io/kubernetes/pkg/util/kernel"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/healthcheck"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/nodewatch"
)

// ErrNoNode is returned by Ready until the node has an address.
var ErrNoNode = errors.New("the node has no address yet")

// addressTimeout is how long to wait until the Node has the addresses of this machine. The kubelet
// sets them within seconds of its start.
const addressTimeout = 30 * time.Second

// Proxy is the kube-proxy of this node.
type Proxy struct {
	cfg      config.Config
	in       Inputs
	healthz  atomic.Pointer[string]   // the address of the health server, "" if disabled
	steering atomic.Pointer[steering] // nil until kube-proxy runs
	balanced latest.Value[bool]       // whether kelp's load balancer runs
}

// New returns a Proxy that is not running.
func New(cfg config.Config, in Inputs) *Proxy {
	linux, _ := kernel.GetVersion() // nil after an error
	p := &Proxy{cfg: cfg, in: in.withKernel(linux)}
	p.FollowLoadBalancer(cfg)
	return p
}

// FollowLoadBalancer notes whether a configuration has kelp's load balancer, whose source ranges also hold at
// node ports.
func (p *Proxy) FollowLoadBalancer(cfg config.Config) { p.balanced.Set(!cfg.Disabled(names.ServiceLB)) }

// Merged returns kube-proxy's arguments, including the user's.
func (p *Proxy) Merged() (*arguments.Set, error) { return p.parse(flagSet(app.NewOptions())) }

// Check returns an error if kube-proxy would reject its arguments when it starts.
func (p *Proxy) Check() error {
	o := app.NewOptions()
	set, err := p.parse(flagSet(o))
	if err != nil {
		return err
	}
	return set.Explain(o.Validate())
}

// parse sets the flags to all arguments, and returns these.
func (p *Proxy) parse(fs *pflag.FlagSet) (*arguments.Set, error) {
	set, err := Args(p.cfg, p.in)
	if err != nil {
		return nil, err
	}
	return set, set.Parse(func(argument string) error { return fs.Parse([]string{argument}) })
}

// Run runs kube-proxy until ctx ends. Its rules stay. It may be called again after it has returned
// an error, but not after kube-proxy has worked, because some of its goroutines continue.
func (p *Proxy) Run(ctx context.Context) error {
	if p.in.HostError != nil {
		return p.in.HostError
	}
	defer p.healthz.Store(nil)
	o := app.NewOptions()
	fs := flagSet(o)
	set, err := p.parse(fs)
	if err != nil {
		return err
	}
	kubeconfig, err := kubeconfigFor(p.cfg.Paths(), p.in.Kubeconfig)
	if err != nil {
		return err
	}
	if err := fs.Set("kubeconfig", kubeconfig); err != nil {
		return fmt.Errorf("set kubeconfig of kube-proxy: %w", err)
	}
	if err := o.Complete(fs); err != nil {
		return fmt.Errorf("complete kube-proxy configuration: %w", err)
	}
	if err := o.Validate(); err != nil {
		return fmt.Errorf("check kube-proxy configuration: %w", err)
	}
	if err := p.waitForNode(ctx); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	conntrackSettings.Set(conntrackFacts("/proc/sys", fs)...)
	configz.Delete(proxyconfig.GroupName) // from a failed run
	address, _ := set.Get("healthz-bind-address")
	p.healthz.Store(&address)
	return p.run(ctx, o)
}

// run runs kube-proxy with complete options, and tells it about changes of the host.
func (p *Proxy) run(ctx context.Context, o *app.Options) error {
	following, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	if p.in.Avoided != nil {
		client, err := kubeclient.New(p.in.Kubeconfig)
		if err != nil {
			return err
		}
		direct := &headless{client: client, avoided: p.in.Avoided, inPodCIDR: p.in.InPodCIDR}
		wg.Go(func() { direct.run(following) })
	}
	follow := make(chan func(), 1)
	if err := beforeRun(o, func(s *app.ProxyServer) {
		follow <- p.extend(following, s)
	}); err != nil {
		return err
	}
	ended := make(chan error, 1)
	// This goroutine may outlive Run: upstream's Run waits forever on nil channels, unless a
	// bind error is fatal.
	go func() { ended <- o.Run(ctx) }()
	for {
		select {
		case f := <-follow:
			wg.Go(f)
		case <-ctx.Done():
			return nil
		case err := <-ended:
			return fmt.Errorf("run kube-proxy: %w", err)
		}
	}
}

// waitForNode returns when the Node has its addresses and kube-proxy may read EndpointSlices. After
// a change of the machine's address, the Node has the old one until the kubelet has started. If a
// cloud controller sets other addresses, these are accepted after addressTimeout.
func (p *Proxy) waitForNode(ctx context.Context) error {
	own, cancel := context.WithTimeout(ctx, addressTimeout)
	defer cancel()
	_, err := nodewatch.Until(own, p.in.Kubeconfig, p.cfg.Node.Name, hasAddresses(p.cfg.Node.IPs))
	if err != nil && own.Err() != nil && ctx.Err() == nil {
		_, err = nodewatch.Until(ctx, p.in.Kubeconfig, p.cfg.Node.Name, func(n *corev1.Node) bool { return len(addresses(n)) > 0 })
	}
	if err != nil {
		return err
	}
	// Kubelets may always read Services, but EndpointSlices only with a role.
	return nodewatch.UntilAllowed(ctx, p.in.Kubeconfig, "/apis/discovery.k8s.io/v1/endpointslices?limit=1")
}

// Ready returns nil if kube-proxy's rules are up to date.
func (p *Proxy) Ready(ctx context.Context) error {
	address := p.healthz.Load()
	if address == nil {
		return ErrNoNode
	}
	if *address == "" {
		return nil // the user has disabled the health server
	}
	if err := healthcheck.Get(ctx, http.DefaultClient, "http://"+*address+"/livez"); err != nil {
		return fmt.Errorf("rules of kube-proxy are not up to date: %w", err)
	}
	return nil
}

// hasAddresses returns a function that reports whether a Node has exactly these addresses.
func hasAddresses(want []netip.Addr) func(*corev1.Node) bool {
	return func(n *corev1.Node) bool {
		have := addresses(n)
		return len(have) > 0 && len(have) == len(want) && !slices.ContainsFunc(want, func(ip netip.Addr) bool { return !slices.Contains(have, ip.String()) })
	}
}

func addresses(n *corev1.Node) []string {
	var list []string
	for _, a := range n.Status.Addresses {
		if a.Type == corev1.NodeInternalIP {
			list = append(list, a.Address)
		}
	}
	return list
}
