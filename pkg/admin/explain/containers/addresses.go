package containers

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

// compareAddresses reports the addresses in the ConfigMaps of a pod that lead nowhere. Several programs can share
// a ConfigMap, so the pod may not use them.
func (x cluster) compareAddresses(p *corev1.Pod) (list []difference) {
	for _, link := range references.OfPod(p.Namespace, &p.Spec) {
		byKey := x.Cluster.History.Settings[link.To].Addresses
		for _, key := range slices.Sorted(maps.Keys(byKey)) {
			for _, a := range byKey[key] {
				fault := workloads.CheckAddress(x.Evidence, p, a)
				usesKey := link.Part == "" || link.Part == key
				if fault != "" && usesKey {
					list = append(list, difference{topic: "address " + a.Phrase, fault: "in ConfigMap " + link.To.Name + ", " + fault, relevance: possible})
				}
			}
		}
	}
	return list
}
