package restore

import (
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestWorkloadsThatFitOnlyLostNodesAreNamed(t *testing.T) {
	t.Parallel()
	node := func(name, disk string) corev1.Node {
		return corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"disk": disk}}}
	}
	nodes := []corev1.Node{node("lost", "ssd"), node("agent", "hdd")}
	const affinity = `"affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"disk","operator":"In","values":[%s]}]}]}}}`
	for spec, want := range map[string]string{
		``:                                    "",
		`"nodeName":"lost"`:                   "nodeName",
		`"nodeSelector":{"disk":"ssd"}`:       "nodeSelector disk=ssd",
		`"nodeSelector":{"disk":"hdd"}`:       "",
		`"nodeSelector":{"disk":"none"}`:      "",
		fmt.Sprintf(affinity, `"ssd"`):        "nodeAffinity",
		fmt.Sprintf(affinity, `"ssd","nvme"`): "",
	} {
		value := `{"apiVersion":"apps/v1","kind":"StatefulSet","spec":{"template":{"spec":{` + spec + `}}}}`
		keys := func(yield func(*mvccpb.KeyValue, error) bool) {
			yield(&mvccpb.KeyValue{Key: []byte("/registry/statefulsets/shop/db"), Value: []byte(value)}, nil)
		}
		tied, err := tiedWorkloads(keys, nodes, []string{"lost"}, node("new", "nvme"))
		if got := strings.TrimPrefix(strings.Join(tied, ""), "statefulset shop/db fits node lost by "); err != nil || got != want {
			t.Errorf("%s: got %q, %v", spec, tied, err)
		}
	}
}
