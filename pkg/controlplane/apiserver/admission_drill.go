package apiserver

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	"k8s.io/kubernetes/pkg/apis/core"
)

// drillName is the name of the plugin, which exists only in a drill.
const drillName = "DrillIsolation"

// drillObjects passes Pods and PersistentVolumes to a function that changes them. It comes after the
// webhooks, so that they cannot undo that.
type drillObjects struct {
	*admission.Handler
	adapt func(object, old runtime.Object)
}

var _ admission.MutationInterface = drillObjects{}

// addDrill adds and enables the plugin, unless adapt is nil.
func addDrill(opts *options.ServerRunOptions, adapt func(object, old runtime.Object)) {
	if adapt == nil {
		return
	}
	addPlugin(opts, drillName, drillObjects{admission.NewHandler(admission.Create, admission.Update), adapt})
}

// Admit changes the object of a request.
func (p drillObjects) Admit(_ context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
	if a.GetSubresource() != "" {
		return nil
	}
	object, err := versioned(a.GetObject(), o)
	if object == nil || err != nil {
		return err
	}
	old, err := versioned(a.GetOldObject(), o)
	if err != nil {
		return err
	}
	p.adapt(object, old)
	return o.GetObjectConvertor().Convert(object, a.GetObject(), nil)
}

// versioned returns a Pod or a PersistentVolume in version v1, and nil for other objects.
func versioned(internal runtime.Object, o admission.ObjectInterfaces) (object runtime.Object, err error) {
	switch internal.(type) {
	case *core.Pod:
		object = &corev1.Pod{}
	case *core.PersistentVolume:
		object = &corev1.PersistentVolume{}
	default:
		return nil, nil
	}
	if err := o.GetObjectConvertor().Convert(internal, object, nil); err != nil {
		return nil, fmt.Errorf("convert object for the drill: %w", err)
	}
	return object, nil
}
