package shutdown

import (
	"context"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/record"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	"k8s.io/kubernetes/pkg/kubelet"
	"k8s.io/kubernetes/pkg/kubelet/events"
	"k8s.io/kubernetes/pkg/volume"
	"k8s.io/kubernetes/pkg/volume/emptydir"

	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// Upstream (Kubernetes 1.37): the shutdown manager has no hook, but it records these events before it
// acts, in the same goroutine. Remove it when the kubelet waits for its pods to leave their Services.
// TestUpstreamSource finds these texts in upstream's source.
const (
	shutdownBegins   = "Shutdown manager detected shutdown event"
	shutdownCanceled = "Shutdown manager detected shutdown cancellation"
)

// Attach returns the Coordinator of a kubelet that runs until ctx ends. It changes the dependencies,
// which must have their clients and volume plugins.
func Attach(ctx context.Context, deps *kubelet.Dependencies, opts Options) *Coordinator {
	c := &Coordinator{opts: opts, client: deps.KubeClient, hurry: wakeup.New()}
	deps.KubeClient, deps.HeartbeatClient = &client{deps.KubeClient, c}, &client{deps.HeartbeatClient, c}
	deps.OSInterface = c.newStartOrder(ctx, deps.OSInterface)
	for i, p := range deps.VolumePlugins {
		if p.GetPluginName() == emptydir.EmptyDirPluginName {
			deps.VolumePlugins[i] = emptyDirs{p.(volume.ResizableEphemeralVolumePlugin), c}
		}
	}
	broadcaster := record.NewBroadcaster(record.WithContext(ctx))
	broadcaster.StartStructuredLogging(3)
	broadcaster.StartRecordingToSink(&typed.EventSinkImpl{Interface: deps.EventClient.Events("")})
	broadcaster.StartEventWatcher(func(e *corev1.Event) {
		if name, found := strings.CutPrefix(e.InvolvedObject.FieldPath, "spec.containers"); found && e.Reason == events.KillingContainer {
			c.stopping(e.InvolvedObject.Namespace, strings.Trim(name, "{}"))
		}
	})
	deps.Recorder = &recorder{
		EventRecorderLogger: broadcaster.NewRecorder(legacyscheme.Scheme, corev1.EventSource{Component: "kubelet", Host: opts.Node}),
		hooks:               map[string]func(){shutdownBegins: func() { c.begin(ctx) }, shutdownCanceled: func() { c.cancel(ctx) }},
	}
	return c
}

type recorder struct {
	record.EventRecorderLogger
	hooks map[string]func() // by the message of an event
}

// Event records an event, and returns when its hook has run.
func (r *recorder) Event(object runtime.Object, kind, reason, message string) {
	r.EventRecorderLogger.Event(object, kind, reason, message)
	if hook := r.hooks[message]; hook != nil && reason == events.NodeShutdown {
		hook()
	}
}

type emptyDirs struct {
	volume.ResizableEphemeralVolumePlugin
	c *Coordinator
}

// NewUnmounter keeps the files of a pod that starts again after the boot.
func (p emptyDirs) NewUnmounter(name string, pod types.UID) (volume.Unmounter, error) {
	u, err := p.ResizableEphemeralVolumePlugin.NewUnmounter(name, pod)
	if plan := p.c.plan.Load(); err == nil && plan != nil && !plan.ending.Has(pod) {
		return keptVolume{u}, nil
	}
	return u, err
}

type keptVolume struct{ volume.Volume }

// TearDown does nothing.
func (keptVolume) TearDown() error { return nil }

// TearDownAt does nothing.
func (keptVolume) TearDownAt(string) error { return nil }
