package apiserver

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	core "k8s.io/kubernetes/pkg/apis/core"
	"k8s.io/kubernetes/pkg/auth/nodeidentifier"
)

// nodeEventsName is the plugin's name for disable-admission-plugins.
const nodeEventsName = "NodeEventRestriction"

// nodeEvents prevents nodes from writing events of other nodes, which upstream's NodeRestriction
// does not check.
type nodeEvents struct {
	*admission.Handler
	identifier nodeidentifier.NodeIdentifier
}

var _ admission.ValidationInterface = nodeEvents{}

// addNodeEvents adds and enables the plugin.
func addNodeEvents(opts *options.ServerRunOptions) {
	addPlugin(opts, nodeEventsName, nodeEvents{admission.NewHandler(admission.Create, admission.Update), nodeidentifier.NewDefaultNodeIdentifier()})
}

// Validate rejects a node's request if the event belongs to another node.
func (p nodeEvents) Validate(_ context.Context, a admission.Attributes, _ admission.ObjectInterfaces) error {
	if a.GetResource().Resource != "events" {
		return nil
	}
	node, isNode := p.identifier.NodeIdentity(a.GetUserInfo())
	if !isNode {
		return nil
	}
	for _, o := range []runtime.Object{a.GetOldObject(), a.GetObject()} {
		if e, ok := o.(*core.Event); ok && !eventOf(e, node) {
			return admission.NewForbidden(a, fmt.Errorf("node %q can only write its own events", node))
		}
	}
	return nil
}

// eventOf reports whether an event is about a node, or from that node and not about another one.
func eventOf(e *core.Event, node string) bool {
	if e.InvolvedObject.Kind == "Node" {
		return e.InvolvedObject.Name == node
	}
	return e.Source.Host == node || e.ReportingInstance == node
}
