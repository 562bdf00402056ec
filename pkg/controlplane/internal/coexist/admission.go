package coexist

import (
	"context"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	mutatingpolicy "k8s.io/apiserver/pkg/admission/plugin/policy/mutating"
	validatingpolicy "k8s.io/apiserver/pkg/admission/plugin/policy/validating"
	mutatingwebhook "k8s.io/apiserver/pkg/admission/plugin/webhook/mutating"
	validatingwebhook "k8s.io/apiserver/pkg/admission/plugin/webhook/validating"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/placeholder"
)

const (
	// kelpUser is the user of kelp itself. Only servers have its certificate.
	kelpUser         = "system:kelp"
	gatewayNamespace = "kelp-gateway"
	// ownName is the name of the leader lease and of the GatewayClass.
	ownName = "kelp"
)

// Exemptions makes the admission plugins for policies and webhooks skip the writes that kelp's
// controllers depend on.
var Exemptions admission.DecoratorFunc = func(plugin admission.Interface, name string) admission.Interface {
	switch name {
	case mutatingpolicy.PluginName, validatingpolicy.PluginName, mutatingwebhook.PluginName, validatingwebhook.PluginName:
		return exempting{plugin}
	}
	return plugin
}

// exempt reports whether kelp writes its own records, or changes nothing. The user alone does not
// suffice, because kelp also applies the manifests and charts of users.
func exempt(a admission.Attributes) bool {
	if user := a.GetUserInfo(); user == nil || user.GetName() != kelpUser {
		return false
	}
	return isOwnRecord(a) || unchanged(a)
}

func isOwnRecord(a admission.Attributes) bool {
	switch a.GetResource().GroupResource().String() {
	case "secrets": // routing documents and certificates
		return a.GetNamespace() == gatewayNamespace
	case "leases.coordination.k8s.io":
		return a.GetNamespace() == metav1.NamespaceSystem && a.GetName() == ownName
	case "gatewayclasses.gateway.networking.k8s.io":
		return a.GetName() == ownName
	case apis.Addons.GroupResource().String():
		return true
	case placeholder.Resource.GroupResource().String():
		definition, isWritten := a.GetObject().(metav1.Object)
		return isWritten && placeholder.Is(definition)
	}
	return false
}

// unchanged reports whether an update leaves an object as it is, like most at the start of kelp.
func unchanged(a admission.Attributes) bool {
	if a.GetOperation() != admission.Update || a.GetSubresource() != "" {
		return false
	}
	return equality.Semantic.DeepEqual(content(a.GetObject()), content(a.GetOldObject()))
}

// content returns an object without its field managers, whose times can change with each apply.
func content(o runtime.Object) runtime.Object {
	if _, hasMetadata := o.(metav1.Object); hasMetadata {
		o = o.DeepCopyObject()
		o.(metav1.Object).SetManagedFields(nil)
	}
	return o
}

// exempting is a plugin that does not receive exempt requests.
type exempting struct{ admission.Interface }

// Admit implements admission.MutationInterface.
func (e exempting) Admit(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
	if plugin, mutates := e.Interface.(admission.MutationInterface); mutates && !exempt(a) {
		return plugin.Admit(ctx, a, o)
	}
	return nil
}

// Validate implements admission.ValidationInterface.
func (e exempting) Validate(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
	if plugin, validates := e.Interface.(admission.ValidationInterface); validates && !exempt(a) {
		return plugin.Validate(ctx, a, o)
	}
	return nil
}
