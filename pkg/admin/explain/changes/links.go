package changes

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

// needs returns the objects whose change can break an object. They need not exist.
//
// A mistake can cut the very link that would lead to it, for example in a selector. So a policy or a binding
// that applies to nothing counts for all workloads of its namespace.
func (g *graph) needs(n *node) []objects.Name {
	if names, isKnown := g.links[n]; isKnown {
		return names
	}
	var names []objects.Name
	switch o := n.Object.(type) {
	case *networkingv1.Ingress:
		names = append(g.needsOfSite(n), references.OfIngress(o).To)
		for _, tls := range o.Spec.TLS {
			names = append(names, objects.Name{Kind: objects.Secret, Namespace: o.Namespace, Name: tls.SecretName})
		}
	case *unstructured.Unstructured:
		names = append(g.needsOfSite(n), parentsOf(o)...)
	case *corev1.Service:
		names = g.needsOfService(o)
	case *corev1.PersistentVolumeClaim:
		names = []objects.Name{{Kind: references.Volume, Name: o.Spec.VolumeName}}
	case *rbacv1.RoleBinding:
		names = []objects.Name{roleOf(o.Namespace, o.RoleRef)}
	case *rbacv1.ClusterRoleBinding:
		names = []objects.Name{roleOf("", o.RoleRef)}
	default:
		names = g.Cluster.History.Settings[n.name].Services
	}
	if n.template != nil {
		names = slices.Concat(usedBy(n), g.servicesCalledBy(n), g.rulesFor(n), g.bindingsOf(n))
	}
	g.links[n] = names
	return names
}

// servicesCalledBy omits the Services in front of the workload itself and of its clients, whose names its pods
// often contain by chance. The pods find each other through a headless Service.
func (g *graph) servicesCalledBy(w *node) []objects.Name {
	return slices.DeleteFunc(g.services.InPod(w.name.Namespace, &w.template.Spec), func(name objects.Name) bool {
		if g.nodes[name] == nil || name.Namespace != w.name.Namespace {
			return false
		}
		s := g.nodes[name].Object.(*corev1.Service)
		if observe.Serves(s, w.template.Labels) {
			return s.Spec.ClusterIP != corev1.ClusterIPNone
		}
		return slices.ContainsFunc(g.workloads[s.Namespace], func(other *node) bool {
			return observe.Serves(s, other.template.Labels) && g.hasAddressOf(other, w) && !g.hasAddressOf(w, other)
		})
	})
}

// hasAddressOf reports whether a variable of a workload is the address of a Service in front of another workload.
func (g *graph) hasAddressOf(client, server *node) bool {
	p := corev1.Pod{Spec: client.template.Spec}
	p.Namespace = client.name.Namespace
	addresses := references.NamedServices(&p)
	return slices.ContainsFunc(g.list(service, server.name.Namespace), func(n *node) bool {
		return slices.Contains(addresses, n.name.Namespace+"/"+n.name.Name) && observe.Serves(n.Object.(*corev1.Service), server.template.Labels)
	})
}

func (g *graph) needsOfSite(n *node) (names []objects.Name) {
	for _, w := range g.Cluster.Websites {
		if (objects.Name{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}) != n.name {
			continue
		}
		for _, b := range w.Backends {
			names = append(names, objects.Name{Kind: service, Namespace: b.Namespace, Name: b.Service})
		}
		for _, r := range w.Unresolved {
			names = append(names, objects.Name{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name})
		}
		for _, s := range w.Shadows {
			names = append(names, objects.Name{Kind: s.Winner.Kind, Namespace: s.Winner.Namespace, Name: s.Winner.Name})
		}
	}
	return names
}

// parentsOf returns the Gateways of a route.
func parentsOf(route *unstructured.Unstructured) (names []objects.Name) {
	parents, _, _ := unstructured.NestedSlice(route.Object, "spec", "parentRefs")
	for _, parent := range parents {
		fields, _ := parent.(map[string]any)
		namespace, _ := fields["namespace"].(string)
		name, _ := fields["name"].(string)
		names = append(names, objects.Name{Kind: references.Gateway, Namespace: cmp.Or(namespace, route.GetNamespace()), Name: name})
	}
	return names
}

// needsOfService also returns the workloads that a Service has selected before their last update.
func (g *graph) needsOfService(s *corev1.Service) (names []objects.Name) {
	for _, w := range g.workloads[s.Namespace] {
		isSelected := observe.Serves(s, w.template.Labels)
		for _, r := range w.revisions[max(0, len(w.revisions)-2):] {
			isSelected = isSelected || observe.Serves(s, r.template.Labels)
		}
		if isSelected {
			names = append(names, w.name)
		}
	}
	return names
}

func roleOf(namespace string, ref rbacv1.RoleRef) objects.Name {
	if ref.Kind == "ClusterRole" {
		namespace = ""
	}
	return objects.Name{Kind: ref.Kind, Namespace: namespace, Name: ref.Name}
}

// usedBy returns the objects that the pods of a workload refer to.
func usedBy(w *node) (names []objects.Name) {
	namespace := w.name.Namespace
	specs := []*corev1.PodSpec{&w.template.Spec}
	for _, p := range w.pods { // they also have the claims of a StatefulSet
		specs = append(specs, &p.Spec)
	}
	add := func(name objects.Name) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for _, spec := range specs {
		for _, link := range references.OfPod(namespace, spec) {
			add(link.To)
		}
		for _, secret := range spec.ImagePullSecrets {
			add(objects.Name{Kind: objects.Secret, Namespace: namespace, Name: secret.Name})
		}
	}
	return append(names, objects.Name{Kind: account, Namespace: namespace, Name: accountOf(w)})
}

func accountOf(w *node) string { return cmp.Or(w.template.Spec.ServiceAccountName, "default") }
