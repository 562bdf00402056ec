package baseline

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/kubernetes"
	"k8s.io/kubernetes/pkg/apis/core"
)

// PluginName is the name of the plugin for disable-admission-plugins.
const PluginName = "NamespaceBaseline"

// Plugin is the admission plugin that applies the rule.
type Plugin struct {
	*admission.Handler
	client     kubernetes.Interface
	authorizer authorizer.UnconditionalAuthorizer
}

var _ admission.ValidationInterface = &Plugin{}

// NewPlugin returns a plugin that the API server has yet to initialize.
func NewPlugin() *Plugin {
	return &Plugin{Handler: admission.NewHandler(admission.Create, admission.Update)}
}

// SetExternalKubeClientSet implements initializer.WantsExternalKubeClientSet.
func (p *Plugin) SetExternalKubeClientSet(client kubernetes.Interface) { p.client = client }

// SetUnconditionalAuthorizer implements initializer.WantsUnconditionalAuthorizer.
func (p *Plugin) SetUnconditionalAuthorizer(a authorizer.UnconditionalAuthorizer) { p.authorizer = a }

// ValidateInitialization returns an error if the plugin is not initialized.
func (p *Plugin) ValidateInitialization() error {
	if p.client == nil || p.authorizer == nil {
		return errors.New("missing client or authorizer")
	}
	return nil
}

// Validate refuses a violation, and the label that would allow it, unless the user has that right in kube-system.
func (p *Plugin) Validate(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
	if namespace, isNamespace := a.GetObject().(*core.Namespace); isNamespace {
		return p.validateNamespace(ctx, a, namespace)
	}
	writesContainers := a.GetSubresource() == "" || a.GetSubresource() == "ephemeralcontainers"
	if !writesContainers || !describesPods(a.GetResource().GroupResource()) {
		return nil
	}
	if p.mayInKubeSystem(ctx, a, a.GetName()) {
		return nil
	}
	object, err := external(a.GetObject(), a, o)
	old, oldErr := external(a.GetOldObject(), a, o)
	if err := errors.Join(err, oldErr); err != nil {
		return fmt.Errorf("convert object for Pod Security: %w", err)
	}
	found := violationsOfWrite(object, old)
	if found == "" {
		return nil
	}
	namespace, err := p.client.CoreV1().Namespaces().Get(ctx, a.GetNamespace(), metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("get namespace %s: %w", a.GetNamespace(), err)
	}
	if isLifted(namespace) {
		return nil
	}
	return admission.NewForbidden(a, fmt.Errorf(`violates PodSecurity "baseline", which applies to users whose rights are limited to namespaces: %s; `+
		"an administrator can allow it: kubectl label --overwrite namespace %s %s", found, a.GetNamespace(), Label))
}

// validateNamespace protects the label: a RoleBinding can give the right to change its own Namespace.
func (p *Plugin) validateNamespace(ctx context.Context, a admission.Attributes, namespace *core.Namespace) error {
	old, isUpdate := a.GetOldObject().(*core.Namespace)
	if !isUpdate || !isLifted(namespace) || isLifted(old) || p.mayInKubeSystem(ctx, a, metav1.NamespaceSystem) {
		return nil
	}
	return admission.NewForbidden(a, fmt.Errorf("the label %s gives root on the nodes, so only someone who may change the namespace kube-system can set it", Label))
}

func (p *Plugin) mayInKubeSystem(ctx context.Context, a admission.Attributes, name string) bool {
	resource := a.GetResource()
	asked := authorizer.AttributesRecord{
		User: a.GetUserInfo(), Verb: "create", Namespace: metav1.NamespaceSystem, ResourceRequest: true,
		APIGroup: resource.Group, APIVersion: resource.Version, Resource: resource.Resource, Subresource: a.GetSubresource(),
	}
	if info, found := request.RequestInfoFrom(ctx); found && a.GetOperation() == admission.Update {
		asked.Verb, asked.Name = info.Verb, name
	}
	decision, _, _ := p.authorizer.Authorize(ctx, asked) // an error allows nothing
	return decision == authorizer.DecisionAllow
}

// external returns an object in the version of the request, or nil for nil.
func external(internal runtime.Object, a admission.Attributes, o admission.ObjectInterfaces) (runtime.Object, error) {
	if internal == nil {
		return nil, nil
	}
	return o.GetObjectConvertor().ConvertToVersion(internal, a.GetKind().GroupVersion())
}
