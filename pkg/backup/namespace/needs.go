package namespace

import (
	"slices"

	"k8s.io/apimachinery/pkg/types"
)

// releaseNamespace is the annotation by which Helm marks the objects of a release.
const releaseNamespace = "meta.helm.sh/release-namespace"

// classes are the resources that fields with these names refer to, at any depth of a spec.
var classes = map[string]string{
	"storageClassName": "storageclasses", "volumeAttributesClassName": "volumeattributesclasses",
	"priorityClassName": "priorityclasses", "runtimeClassName": "runtimeclasses", "deviceClassName": "deviceclasses",
	"ingressClassName": "ingressclasses", "gatewayClassName": "gatewayclasses.gateway.networking.k8s.io",
}

// needs are cluster-wide objects, as RESOURCE/NAME.
type needs map[string]bool

func (n needs) add(it *item) {
	n[definitions+"/"+resourceOf(it.Ref)] = true
	// Users can write such a field into custom resources, where no admission checks it.
	if it.is(roleBindings, clusterRoleBindings) && field[string](it.saved(), "roleRef", "kind") == "ClusterRole" {
		n["clusterroles/"+field[string](it.saved(), "roleRef", "name")] = true
	}
	n.addClasses(it.saved()["spec"])
}

func (n needs) addClasses(value any) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			n.addClasses(element)
		}
	case map[string]any:
		for key, child := range value {
			if name, ok := child.(string); ok && classes[key] != "" {
				n[classes[key]+"/"+name] = true
			}
			n.addClasses(child)
		}
	}
}

// withNeeds adds the objects outside a namespace that belong to its Helm releases, or that its objects
// refer to. It also adds those that the user must hear of if they are missing.
func withNeeds(namespace string, list, outside []*item) []*item {
	needed, owners := needs{}, map[types.UID]bool{}
	for done := 0; done < len(list); {
		for _, it := range list[done:] {
			needed.add(it)
			for _, owner := range it.GetOwnerReferences() {
				owners[owner.UID] = true
			}
		}
		done = len(list)
		var rest []*item
		for _, it := range outside {
			inRelease := it.Namespace == "" && it.GetAnnotations()[releaseNamespace] == namespace && !it.is(namespaces, pvs)
			if inRelease || needed[resourceOf(it.Ref)+"/"+it.Name] {
				list = append(list, it)
			} else {
				rest = append(rest, it)
			}
		}
		outside = rest
	}
	inNamespace := func(subject map[string]any) bool { return subject["namespace"] == namespace }
	for _, it := range outside {
		switch {
		case owners[it.GetUID()]:
			it.mention = "it owned restored objects, but is not part of the namespace"
		case it.is(clusterRoleBindings) && slices.ContainsFunc(elements(it.saved(), "subjects"), inNamespace):
			it.mention = "it gave a service account rights in the whole cluster, which may have been revoked"
		case it.is(helmCharts) && field[string](it.saved(), "spec", "targetNamespace") == namespace:
			it.mention = "it managed a release, but is in namespace " + it.Namespace
		default:
			continue
		}
		list = append(list, it)
	}
	return list
}
