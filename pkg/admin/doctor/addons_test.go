package doctor

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/admin/checks/storage"
	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func templateFrom(t *testing.T, spec string) (template corev1.PodTemplateSpec) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(spec), &template.Spec); err != nil {
		t.Fatal(err)
	}
	return template
}

// wantOnly checks that there is one finding with a text, or none if the text is empty.
func wantOnly(t *testing.T, input any, found []issue.Issue, text string) {
	t.Helper()
	if len(found) != min(1, len(text)) || !strings.Contains(fmt.Sprint(found), text) {
		t.Errorf("%v: found %v, want %q", input, found, text)
	}
}

func TestLonghornNeedsTheKubeletDirectory(t *testing.T) {
	t.Parallel()
	for container, want := range map[string]string{
		`{}`:                                "csi.kubeletRootDir=/var/lib/kubelet",
		`{env: [{name: KUBELET_ROOT_DIR}]}`: "csi.kubeletRootDir",
		`{env: [{name: KUBELET_ROOT_DIR, value: /k}]}`: "",
		`{command: [deploy, --kubelet-root-dir, /k]}`:  "",
	} {
		var e observe.Evidence
		var d appsv1.Deployment
		d.Name, d.Spec.Template = "longhorn-driver-deployer", templateFrom(t, "containers: ["+container+"]")
		e.Cluster.Deployments = []appsv1.Deployment{d, {}}
		wantOnly(t, container, issue.Group(storage.CheckLonghorn(e)), want)
	}
}

func TestLonghornNeedsISCSI(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		app, node string
		lacks     bool
		want      string
	}{
		{"longhorn-manager", "here", true, "open-iscsi"},
		{"longhorn-manager", "here", false, ""},
		{"longhorn-manager", "other", true, "node other may lack"},
		{"web", "here", true, ""},
	} {
		e, p := observe.Evidence{LacksISCSI: c.lacks}, waitingPod("p", "CrashLoopBackOff", "")
		p.Labels, p.Spec.NodeName = map[string]string{"app": c.app}, c.node
		e.Config.Node.Name, e.Cluster.Pods = "here", []corev1.Pod{p}
		wantOnly(t, c, issue.Group(storage.CheckLonghorn(e)), c.want)
	}
}

func TestRoleLabelsOfK3sAreExplained(t *testing.T) {
	t.Parallel()
	const affinity = `affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [%s]}]}}}`
	for spec, want := range map[string]string{
		`nodeSelector: {node-role.kubernetes.io/control-plane: "true"}`:                  "control-plane=true",
		`nodeSelector: {node-role.kubernetes.io/control-plane: ""}`:                      "",
		`nodeSelector: {gpu: "true"}`:                                                    "",
		fmt.Sprintf(affinity, `{key: node-role.kubernetes.io/master, operator: Exists}`): "master=true",
	} {
		var e observe.Evidence
		var server corev1.Node
		server.Labels = map[string]string{"node-role.kubernetes.io/control-plane": ""}
		template := templateFrom(t, spec)
		e.Cluster.Nodes, e.Cluster.DaemonSets = []corev1.Node{{}, server}, []appsv1.DaemonSet{{Spec: appsv1.DaemonSetSpec{Template: template}}}
		wantOnly(t, spec, issue.Group(workloads.CheckRoleSelectors(e)), want)
		pod := corev1.Pod{Spec: template.Spec}
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Message: "2 node(s) didn't match Pod's node affinity/selector"}}
		e.Cluster.Pods = []corev1.Pod{pod}
		next := issue.Group(workloads.Check(e))[0].Next[0]
		if !strings.Contains(next, want) {
			t.Errorf("%s: the advice for a pod is %q, want %q", spec, next, want)
		}
	}
}
