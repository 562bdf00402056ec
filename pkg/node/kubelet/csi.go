package kubelet

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/kubernetes/pkg/volume"
	"k8s.io/kubernetes/pkg/volume/csi"

	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// The CSI plugin stores its node in package variables, which each initialisation overwrites. If the
// attach-detach controller of a controller manager in the same process is the last, they have no
// node: the kubelet fails with "resource name may not be empty", and no CSI driver can register. So
// csiGuard initialises the kubelet's plugin again when another component has replaced it. Remove
// this when pkg/volume/csi no longer uses global variables.
//
// If a new Node is registered shortly after the plugin has tried to read it, the plugin tries again
// after 0.03, 0.24, 1.9 and 15 s, and the Node is not Ready until then. So csiGuard also
// initialises the plugin again as soon as the Node exists.

// csiGuard is a volume plugin without volumes. The kubelet passes its volume host to all plugins.
type csiGuard struct {
	plugin volume.VolumePlugin // the kubelet's own CSI plugin
	node   func(context.Context) error
	host   *latest.Value[volume.VolumeHost]
	failed wakeup.Signal // receives when upstream has failed to initialise the plugin
}

var _ volume.VolumePlugin = (*csiGuard)(nil)

// newCSIGuard returns a guard for the CSI plugin among the plugins. The function node returns when
// the Node exists.
func newCSIGuard(plugins []volume.VolumePlugin, node func(context.Context) error) (*csiGuard, error) {
	for _, p := range plugins {
		if p.GetPluginName() == csi.CSIPluginName {
			return &csiGuard{plugin: p, node: node, host: latest.New[volume.VolumeHost](), failed: wakeup.New()}, nil
		}
	}
	return nil, errors.New("the kubelet has no CSI plugin")
}

// How often to check whether another component has replaced the plugin: more often during the
// start, when controllers start, than later, when only a leader election starts them.
const (
	startupInterval = 50 * time.Millisecond
	checkInterval   = time.Second
	startupPeriod   = 30 * time.Second
	// retryAfter is the pause before the plugin is initialised again after upstream has failed.
	retryAfter = 5 * time.Second
)

// run initialises the plugin again when necessary, until ctx ends.
func (g *csiGuard) run(ctx context.Context) {
	if err := g.initForNewNode(ctx); err != nil && ctx.Err() == nil {
		log.G(ctx).WithError(err).Warn("failed to initialise CSI plugin for new node; node may take longer to become ready")
	}
	tick := time.NewTicker(startupInterval)
	defer tick.Stop()
	settled := time.After(startupPeriod)
	for {
		select {
		case <-ctx.Done():
			return
		case <-settled:
			tick.Reset(checkInterval)
		case <-g.failed:
			poll.Pause(ctx, retryAfter)
			if host, known, _ := g.host.Peek(); known && ctx.Err() == nil {
				if err := g.init(host); err != nil {
					log.G(ctx).WithError(err).Warn("failed to initialise CSI plugin again")
				}
			}
		case <-tick.C:
			if err := g.check(ctx); err != nil {
				log.G(ctx).WithError(err).Warn("failed to initialise CSI plugin again")
			}
		}
	}
}

// initForNewNode initialises the plugin again when a new Node exists.
func (g *csiGuard) initForNewNode(ctx context.Context) error {
	host, err := g.host.Get(ctx)
	if err != nil {
		return err
	}
	nodes := host.GetKubeClient().CoreV1().Nodes()
	if _, err := nodes.Get(ctx, string(host.GetNodeName()), metav1.GetOptions{}); err == nil {
		return nil
	}
	if err := g.node(ctx); err != nil {
		return err
	}
	// Several times, because the plugin's own attempt may run at the same time and fail, and the
	// next one would be much later.
	for _, pause := range initDelays {
		poll.Pause(ctx, pause)
		if ctx.Err() != nil {
			return nil
		}
		if err := g.init(host); err != nil {
			return err
		}
	}
	return nil
}

// initDelays are the pauses before initialising the plugin for a new Node. One of its own attempts
// takes up to 0.3 s.
var initDelays = []time.Duration{0, 150 * time.Millisecond, 350 * time.Millisecond}

// check initialises the plugin again if another component has replaced it.
func (g *csiGuard) check(ctx context.Context) error {
	host, known, _ := g.host.Peek()
	if !known || g.ownsPlugin() {
		return nil
	}
	log.G(ctx).Debug("CSI plugin was replaced by another component; initialising it again")
	return g.init(host)
}

func (g *csiGuard) init(host volume.VolumeHost) error {
	if k, ok := host.(volume.KubeletVolumeHost); ok {
		host = quietHost{host, k}
	}
	if err := g.plugin.Init(host); err != nil {
		return fmt.Errorf("initialise CSI plugin again: %w", err)
	}
	return nil
}

// quietHost is the kubelet's volume host. It ignores errors, so that another initialisation does
// not make the Node NotReady.
type quietHost struct {
	volume.VolumeHost
	volume.KubeletVolumeHost
}

// SetKubeletError passes only nil to the kubelet.
func (h quietHost) SetKubeletError(err error) {
	if err == nil {
		h.KubeletVolumeHost.SetKubeletError(nil)
	}
}

// ownsPlugin reports whether the kubelet's plugin was initialised last. It compares the address in
// an unexported field of the registration handler, which is set together with the node.
func (g *csiGuard) ownsPlugin() bool {
	field := reflect.ValueOf(csi.PluginHandler).Elem().FieldByName("csiPlugin")
	return field.Pointer() == reflect.ValueOf(g.plugin).Pointer()
}

// Init stores the volume host.
func (g *csiGuard) Init(host volume.VolumeHost) error {
	g.host.Set(host)
	return nil
}

// GetPluginName returns a name that no volume uses.
func (g *csiGuard) GetPluginName() string { return "kelp.io/csi-guard" }

// CanSupport returns false, so the methods below are not called.
func (g *csiGuard) CanSupport(*volume.Spec) bool { return false }

// GetVolumeName is not called.
func (g *csiGuard) GetVolumeName(*volume.Spec) (string, error) { return "", errNoVolumes }

// RequiresRemount is not called.
func (g *csiGuard) RequiresRemount(*volume.Spec) bool { return false }

// NewMounter is not called.
func (g *csiGuard) NewMounter(*volume.Spec, *corev1.Pod) (volume.Mounter, error) {
	return nil, errNoVolumes
}

// NewUnmounter is not called.
func (g *csiGuard) NewUnmounter(string, types.UID) (volume.Unmounter, error) {
	return nil, errNoVolumes
}

// ConstructVolumeSpec is not called.
func (g *csiGuard) ConstructVolumeSpec(name, _ string) (volume.ReconstructedVolume, error) {
	return volume.ReconstructedVolume{}, fmt.Errorf("volume %s: %w", name, errNoVolumes)
}

// SupportsMountOption is not called.
func (g *csiGuard) SupportsMountOption() bool { return false }

// SupportsSELinuxContextMount is not called.
func (g *csiGuard) SupportsSELinuxContextMount(*volume.Spec) (bool, error) { return false, nil }

var errNoVolumes = errors.New("the CSI guard supports no volumes")
