package references

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// NamedServices returns the Services that the variables of a pod have as addresses, as namespace/name. An alert
// needs that much evidence, because the name of a Service can also occur by chance.
func NamedServices(p *corev1.Pod) (list []string) {
	for _, a := range AddressesOf(p) {
		list = append(list, cmp.Or(a.Namespace, p.Namespace)+"/"+a.Service)
	}
	return list
}

// AddressesOf returns the addresses in the variables of a pod.
func AddressesOf(p *corev1.Pod) (list []objects.Address) {
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		values := map[string]string{}
		for _, variable := range c.Env {
			values[variable.Name] = variable.Value
		}
		for _, variable := range c.Env {
			if a, found := objects.AddressIn(variable.Name, values); found {
				list = append(list, a)
			}
		}
	}
	return list
}
