package restore

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/kelp-project/kelp/pkg/internal/records"
)

// ownNode returns the Node that this machine will register.
func (m *setup) ownNode() corev1.Node {
	name := m.cfg.Node.Name
	set := map[string]string{corev1.LabelHostname: name, serverLabel: "true"}
	for _, domain := range []string{"kubernetes.io/", "beta.kubernetes.io/"} {
		set[domain+"os"], set[domain+"arch"] = runtime.GOOS, runtime.GOARCH
	}
	for _, label := range m.cfg.Node.Labels {
		key, value, _ := strings.Cut(label, "=")
		set[key] = value
	}
	return corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: set}}
}

// tiedWorkloads returns the workloads that fit a lost node, and neither the own one nor another that stays.
func tiedWorkloads(keys records.Keys, nodes []corev1.Node, lost []string, own corev1.Node) (tied []string, err error) {
	if len(lost) == 0 {
		return nil, nil
	}
	staying := append(slices.DeleteFunc(slices.Clone(nodes), func(n corev1.Node) bool { return slices.Contains(lost, n.Name) }), own)
	for kv, err := range keys {
		if err != nil {
			return nil, err
		}
		name, spec := workloadOf(kv)
		if name == "" {
			continue
		}
		required := nodeaffinity.GetRequiredNodeAffinity(&corev1.Pod{Spec: spec})
		fits := func(n corev1.Node) bool {
			matches, _ := required.Match(&n) // an invalid term matches no node
			return matches && cmp.Or(spec.NodeName, n.Name) == n.Name
		}
		if i := slices.IndexFunc(nodes, fits); i >= 0 && !slices.ContainsFunc(staying, fits) {
			tied = append(tied, fmt.Sprintf("%s fits node %s by %s", name, nodes[i].Name, tiesOf(spec)))
		}
	}
	return tied, nil
}

var workloadKey = regexp.MustCompile(`^/registry/(deployment|statefulset|daemonset|replicaset|cronjob|job|pod)s/(.*)`)

// workloadOf returns the name of a workload, and its pods. The name is "" for other objects, and for
// those that have finished or belong to another workload.
func workloadOf(kv *mvccpb.KeyValue) (name string, spec corev1.PodSpec) {
	parts := workloadKey.FindSubmatch(kv.Key)
	if parts == nil {
		return "", spec
	}
	object, _, _ := scheme.Codecs.UniversalDeserializer().Decode(kv.Value, nil, nil) // nil if it is encrypted
	var skip bool
	switch o := object.(type) {
	case *appsv1.Deployment:
		spec = o.Spec.Template.Spec
	case *appsv1.StatefulSet:
		spec = o.Spec.Template.Spec
	case *appsv1.DaemonSet:
		spec = o.Spec.Template.Spec
	case *appsv1.ReplicaSet:
		spec, skip = o.Spec.Template.Spec, ownedByWorkload(o)
	case *batchv1.CronJob:
		spec = o.Spec.JobTemplate.Spec.Template.Spec
	case *batchv1.Job:
		spec, skip = o.Spec.Template.Spec, ownedByWorkload(o) || o.Status.Active == 0
	case *corev1.Pod:
		spec, skip = o.Spec, ownedByWorkload(o) || o.Status.Phase == corev1.PodSucceeded || o.Status.Phase == corev1.PodFailed
		spec.NodeName = "" // the scheduler has set it
	default:
		skip = true
	}
	if skip {
		return "", spec
	}
	return fmt.Sprintf("%s %s", parts[1], parts[2]), spec
}

// ownedByWorkload is false for the objects of operators, whose own kinds kelp cannot read.
func ownedByWorkload(o metav1.Object) bool {
	owner := metav1.GetControllerOf(o)
	return owner != nil && slices.Contains([]string{"apps/v1", "batch/v1"}, owner.APIVersion)
}

func tiesOf(spec corev1.PodSpec) string {
	var ties []string
	if spec.NodeName != "" {
		ties = append(ties, "nodeName")
	}
	if len(spec.NodeSelector) > 0 {
		ties = append(ties, "nodeSelector "+labels.FormatLabels(spec.NodeSelector))
	}
	if spec.Affinity != nil && spec.Affinity.NodeAffinity != nil {
		ties = append(ties, "nodeAffinity")
	}
	return strings.Join(ties, " and ")
}
