package kubelet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	upstream "k8s.io/kubernetes/pkg/kubelet"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/inotify"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/healthcheck"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/node/podlogs"
	"github.com/kelp-project/kelp/pkg/node/shutdown"
)

// healthzPort is the default port of /healthz, on the loopback address.
const healthzPort = 10248

// ErrNotStarted is returned by Ready until Run has checked the kubelet's configuration.
var ErrNotStarted = errors.New("the kubelet has not started yet")

// Kubelet is the kubelet of this node.
type Kubelet struct {
	// KeptLogs has the logs of its containers, also of those that have ended.
	KeptLogs *podlogs.Keeper

	cfg     config.Config
	in      Inputs
	healthz atomic.Pointer[string] // the address of /healthz, "" if disabled

	dropIns []DropIn    // with which it has started
	started time.Time   // set before healthz
	renewed atomic.Bool // whether the node's lease was renewed since

	synced atomic.Bool // whether the kubelet has received the node's pods

	guard atomic.Pointer[csiGuard] // while the kubelet runs

	running atomic.Pointer[upstream.Kubelet] // the last one that was created

	upstreams upstreams // of CoreDNS
	rejection rejection // of the Node
	attempts  attempts

	podProcesses int64 // the default limit of a pod, or 0 if the user has chosen the limit

	mu     sync.Mutex
	client kubernetes.Interface
}

// New returns a Kubelet that is not running.
func New(cfg config.Config, in Inputs) *Kubelet {
	return &Kubelet{cfg: cfg, in: in, KeptLogs: podlogs.NewKeeper(cfg)}
}

// Merged returns the kubelet's arguments, including the user's. It checks them together with the
// drop-ins.
func (k *Kubelet) Merged() (*arguments.Set, error) {
	dropIns, err := ReadDropIns(k.cfg.Kubelet.ConfigDir)
	if err != nil {
		return nil, err
	}
	server, _, err := Server(k.cfg, k.in, dropIns)
	if err == nil {
		err = checkLogind(server, atomicfile.Exists)
	}
	if err != nil {
		return nil, err
	}
	return Args(k.cfg, k.in)
}

// Check returns an error if the kubelet would reject its arguments or drop-ins when it starts.
func (k *Kubelet) Check() error {
	_, err := k.Merged()
	return err
}

// Run runs the kubelet until ctx ends. Pods keep running. It may be called again after it has
// returned an error, but not after the kubelet has requested the exit of the process, because some
// of its goroutines continue.
func (k *Kubelet) Run(ctx context.Context, volumes Volumes, stop shutdown.Options) error {
	defer k.healthz.Store(nil)
	p := k.cfg.Paths()
	dropIns, err := ReadDropIns(k.cfg.Kubelet.ConfigDir)
	if err != nil {
		return err
	}
	server, effective, err := Server(k.cfg, k.in, dropIns)
	if err != nil {
		return err
	}
	if k.in.HostCgroupDriver != nil { // upstream asks the runtime only after cAdvisor was created
		server.CgroupDriver = k.in.HostCgroupDriver()
		effective.CgroupDriver = server.CgroupDriver
	}
	for dir, mode := range map[string]os.FileMode{p.StaticPods: 0o700, p.KubeletRoot: 0o755, filepath.Dir(p.KubeletConfig): 0o700} {
		if err := os.MkdirAll(dir, mode); err != nil {
			return fmt.Errorf("create directories of the kubelet: %w", err)
		}
	}
	shutdown.Configure(ctx, &server.KubeletConfiguration, usesDefaultShutdown(server, dropIns))
	effective.ShutdownGracePeriod, effective.ShutdownGracePeriodCriticalPods = server.ShutdownGracePeriod, server.ShutdownGracePeriodCriticalPods
	podProcesses, err := k.limitProcesses(os.DirFS("/"), server, effective)
	if err != nil {
		return err
	}
	if err := writeConfiguration(p.KubeletConfig, effective); err != nil {
		return err
	}
	if err := raiseReserve(server, p); err != nil {
		log.G(ctx).WithError(err).Warn("failed to adapt disk reserve to eviction thresholds")
	}
	if err := k.writeResolvConf(); err != nil {
		return err
	}
	if err := shareMounts(); err != nil {
		log.G(ctx).WithError(err).Warn("pods with mountPropagation cannot start")
	}
	if !server.ProtectKernelDefaults {
		if err := inotify.Raise(inotify.Dir); err != nil {
			log.G(ctx).WithError(err).Warn("failed to raise inotify limits")
		}
	}
	if k.cfg.Profile == config.ProfileHardened {
		restrictUnits(ctx, unitFiles)
	}
	if err := preflight(server); err != nil {
		return err
	}
	address := ""
	if server.HealthzPort > 0 {
		address = net.JoinHostPort(server.HealthzBindAddress, strconv.Itoa(int(server.HealthzPort)))
	}
	k.dropIns = dropIns
	k.podProcesses = podProcesses
	k.started = time.Now()
	k.renewed.Store(false)
	k.synced.Store(false)
	k.healthz.Store(&address)
	return k.run(ctx, server, volumes, stop)
}

// Ready returns nil if the kubelet is healthy and the Node has the condition Ready.
func (k *Kubelet) Ready(ctx context.Context) error {
	if err := k.healthy(ctx); err != nil {
		return err
	}
	client, err := k.clientset()
	if err != nil {
		return err
	}
	node, err := client.CoreV1().Nodes().Get(ctx, k.cfg.Node.Name, metav1.GetOptions{})
	if err != nil {
		return k.rejection.explain(k.cfg.Node.Name, err)
	}
	if err := k.leaseRenewed(ctx, client, node); err != nil {
		return err
	}
	for _, c := range node.Status.Conditions {
		if c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue {
			return k.podsSynced(ctx, client)
		} else if c.Type == corev1.NodeReady {
			return fmt.Errorf("node is not ready: %s", c.Message)
		}
	}
	return errors.New("node has no condition Ready yet")
}

// leaseRenewed returns nil if the Node's status is from this kubelet, and not from before a
// restart. The first lease of a new Node can take ten seconds, so its creation is sufficient.
func (k *Kubelet) leaseRenewed(ctx context.Context, client kubernetes.Interface, node *corev1.Node) error {
	if k.renewed.Load() || !node.CreationTimestamp.Time.Before(k.started.Truncate(time.Second)) {
		return nil
	}
	lease, err := client.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, node.Name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("get lease of node %s: %w", node.Name, err)
	}
	if lease.Spec.RenewTime == nil || lease.Spec.RenewTime.Time.Before(k.started) {
		return errors.New("the kubelet has not renewed the node's lease yet")
	}
	k.renewed.Store(true)
	return nil
}

func (k *Kubelet) healthy(ctx context.Context) error {
	address := k.healthz.Load()
	if address == nil {
		return ErrNotStarted
	}
	if *address == "" {
		return nil
	}
	if err := healthcheck.Get(ctx, http.DefaultClient, "http://"+*address+"/healthz"); err != nil {
		return fmt.Errorf("kubelet is not healthy: %w", err)
	}
	return nil
}

func (k *Kubelet) clientset() (kubernetes.Interface, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.client != nil {
		return k.client, nil
	}
	client, err := kubeclient.New(k.in.Kubeconfig)
	if err != nil {
		return nil, err
	}
	k.client = client
	return client, nil
}
