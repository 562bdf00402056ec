package scheduling

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/informers"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/latest"
	"k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/names"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
	"k8s.io/kubernetes/pkg/scheduler/metrics"
)

// filterNames are the filters of the default profile, except for those of devices and of the limits of
// CSI drivers, which need the state of the running scheduler. Those that depend on other pods come last.
var filterNames = []string{
	names.NodeName, names.NodeUnschedulable, names.TaintToleration, names.NodeAffinity, names.NodeDeclaredFeatures,
	names.VolumeBinding, names.VolumeZone,
	names.VolumeRestrictions, names.NodePorts, names.NodeResourcesFit, names.PodTopologySpread, names.InterPodAffinity,
}

// filters are plugins of the scheduler. They are called directly, because its framework would count the
// calls in the metrics of the real scheduler.
type filters struct {
	// SharedLister is the snapshot that the plugins see. Each run replaces it.
	fwk.SharedLister
	plugins []fwk.FilterPlugin
}

func newFilters(ctx context.Context, c *Cluster) (*filters, error) {
	metrics.Register() // the plugins use these variables
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the framework's recorder of metrics
	f := &filters{SharedLister: cache.NewEmptySnapshot()}
	factory := informers.NewSharedInformerFactory(nil, 0) // is never started
	handle, err := frameworkruntime.NewFramework(ctx, nil, nil,
		frameworkruntime.WithSnapshotSharedLister(f), frameworkruntime.WithInformerFactory(factory), frameworkruntime.WithParallelism(1))
	if err != nil {
		return nil, err
	}
	defaults, err := latest.Default()
	if err != nil {
		return nil, err
	}
	args := map[string]runtime.Object{}
	for _, p := range defaults.Profiles[0].PluginConfig {
		args[p.Name] = p.Args
	}
	registry := plugins.NewInTreeRegistry()
	for _, name := range filterNames {
		plugin, err := registry[name](ctx, args[name], handle)
		if err != nil {
			return nil, fmt.Errorf("create scheduler plugin %s: %w", name, err)
		}
		f.plugins = append(f.plugins, plugin.(fwk.FilterPlugin))
	}
	return f, c.fill(factory)
}

// fill gives the listers of the plugins their objects.
func (c *Cluster) fill(factory informers.SharedInformerFactory) (err error) {
	core := factory.Core().V1()
	for _, o := range c.namespaces {
		err = errors.Join(err, core.Namespaces().Informer().GetStore().Add(o))
	}
	for _, o := range c.Claims {
		err = errors.Join(err, core.PersistentVolumeClaims().Informer().GetStore().Add(o))
	}
	for _, o := range c.volumes {
		err = errors.Join(err, core.PersistentVolumes().Informer().GetStore().Add(o))
	}
	return err
}

// run returns the status of the first filter that keeps a pod from a node of the snapshot, or nil.
func (f *filters) run(ctx context.Context, snapshot *cache.Snapshot, pod *corev1.Pod, node string) *fwk.Status {
	f.SharedLister = snapshot
	all, err := snapshot.NodeInfos().List()
	if err != nil {
		return fwk.AsStatus(err)
	}
	target, err := snapshot.NodeInfos().Get(node)
	if err != nil {
		return fwk.AsStatus(err)
	}
	state := framework.NewCycleState()
	for _, plugin := range f.plugins {
		var status *fwk.Status
		if preparing, ok := plugin.(fwk.PreFilterPlugin); ok {
			_, status = preparing.PreFilter(ctx, state, pod, all) // its list of nodes only saves calls of Filter
		}
		if status.IsSuccess() {
			status = plugin.Filter(ctx, state, pod, target)
		}
		if !status.IsSuccess() && !status.IsSkip() {
			return status.WithPlugin(plugin.Name())
		}
	}
	return nil
}
