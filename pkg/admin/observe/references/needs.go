package references

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// Needs returns the objects whose change can break an object. They need not exist.
//
// A mistake can cut the very link that would lead to it, for example in a selector. So a policy or a binding
// that applies to nothing counts for all workloads of its namespace.
func (g *Graph) Needs(n *Node) []objects.Name {
	if names, isKnown := g.links[n]; isKnown {
		return names
	}
	var names []objects.Name
	switch o := n.Object.(type) {
	case *networkingv1.Ingress:
		names = append(g.needsOfSite(n), OfIngress(o).To)
		for _, tls := range o.Spec.TLS {
			names = append(names, objects.Name{Kind: objects.Secret, Namespace: o.Namespace, Name: tls.SecretName})
		}
	case *unstructured.Unstructured:
		names = append(g.needsOfSite(n), parentsOf(o)...)
	case *corev1.Service:
		names = g.needsOfService(o)
	case *corev1.PersistentVolumeClaim:
		names = []objects.Name{{Kind: Volume, Name: o.Spec.VolumeName}}
	case *rbacv1.RoleBinding:
		names = []objects.Name{roleOf(o.Namespace, o.RoleRef)}
	case *rbacv1.ClusterRoleBinding:
		names = []objects.Name{roleOf("", o.RoleRef)}
	default:
		names = g.cluster.History.Settings[n.Name].Services
	}
	if n.Template != nil {
		names = slices.Concat(UsedBy(n), g.servicesCalledBy(n), g.rulesFor(n), g.bindingsOf(n))
	}
	g.links[n] = names
	return names
}

// servicesCalledBy omits the Services in front of the workload itself and of its clients, whose names its pods
// often contain by chance. The pods find each other through a headless Service.
func (g *Graph) servicesCalledBy(w *Node) []objects.Name {
	return slices.DeleteFunc(g.services.InPod(w.Name.Namespace, &w.Template.Spec), func(name objects.Name) bool {
		if g.nodes[name] == nil || name.Namespace != w.Name.Namespace {
			return false
		}
		s := g.nodes[name].Object.(*corev1.Service)
		if objects.Serves(s, w.Template.Labels) {
			return s.Spec.ClusterIP != corev1.ClusterIPNone
		}
		return slices.ContainsFunc(g.workloads[s.Namespace], func(other *Node) bool {
			return objects.Serves(s, other.Template.Labels) && g.hasAddressOf(other, w) && !g.hasAddressOf(w, other)
		})
	})
}

// hasAddressOf reports whether a variable of a workload is the address of a Service in front of another workload.
func (g *Graph) hasAddressOf(client, server *Node) bool {
	p := corev1.Pod{Spec: client.Template.Spec}
	p.Namespace = client.Name.Namespace
	addresses := NamedServices(&p)
	return slices.ContainsFunc(g.list(Service, server.Name.Namespace), func(n *Node) bool {
		return slices.Contains(addresses, n.Name.Namespace+"/"+n.Name.Name) && objects.Serves(n.Object.(*corev1.Service), server.Template.Labels)
	})
}

func (g *Graph) needsOfSite(n *Node) (names []objects.Name) {
	for _, w := range g.cluster.Websites {
		if (objects.Name{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}) != n.Name {
			continue
		}
		for _, b := range w.Backends {
			names = append(names, objects.Name{Kind: Service, Namespace: b.Namespace, Name: b.Service})
		}
		for _, link := range OfLogins(g.cluster, w) {
			names = append(names, link.To)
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
		names = append(names, objects.Name{Kind: Gateway, Namespace: cmp.Or(namespace, route.GetNamespace()), Name: name})
	}
	return names
}

func (g *Graph) needsOfService(s *corev1.Service) (names []objects.Name) {
	for _, w := range g.workloads[s.Namespace] {
		if objects.Serves(s, w.Template.Labels) {
			names = append(names, w.Name)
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

// UsedBy returns the objects that the pods of a workload refer to.
func UsedBy(w *Node) (names []objects.Name) {
	namespace := w.Name.Namespace
	specs := []*corev1.PodSpec{&w.Template.Spec}
	for _, p := range w.Pods { // they also have the claims of a StatefulSet
		specs = append(specs, &p.Spec)
	}
	add := func(name objects.Name) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for _, spec := range specs {
		for _, link := range OfPod(namespace, spec) {
			add(link.To)
		}
		for _, secret := range spec.ImagePullSecrets {
			add(objects.Name{Kind: objects.Secret, Namespace: namespace, Name: secret.Name})
		}
	}
	return append(names, objects.Name{Kind: account, Namespace: namespace, Name: accountOf(w)})
}

func accountOf(w *Node) string { return cmp.Or(w.Template.Spec.ServiceAccountName, "default") }
