package sites

import (
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// admitGateway returns the command that opens one port of the pods of a Service to the gateway.
func admitGateway(s *corev1.Service, pod *corev1.Pod, port int32) string {
	target := s.Spec.Selector
	if len(target) == 0 {
		target = pod.Labels
	}
	selector, _ := json.Marshal(target) // never fails for strings
	policy := fmt.Sprintf(`{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"gateway-to-%s-%d"},`+
		`"spec":{"podSelector":{"matchLabels":%s},"ingress":[{"ports":[{"port":%d}],"from":[{"namespaceSelector":{"matchLabels":{%q:%q}}}]}]}}`,
		s.Name, port, selector, port, corev1.LabelMetadataName, routing.Namespace)
	return suggest.Command("echo", policy) + " | " + suggest.Kubectl(s, "create", "-f", "-")
}
