package controlplane_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/baseline"
)

const (
	plainPod      = `{containers: [{name: c, image: app}]}`
	privilegedPod = `{containers: [{name: c, image: app}], volumes: [{name: root, hostPath: {path: /}}]}`
	oneApp        = `{metadata: {labels: {app: a}}, spec: SPEC}`
	oneRun        = `{spec: {restartPolicy: Never, containers: [{name: c, image: app}], hostPID: true}}`
)

// workloads has the fields of each kind with a pod, by the path of its resource. SPEC stands for that of the pod.
var workloads = map[string]string{
	"/api/v1/pods":                      `apiVersion: v1, kind: Pod, spec: SPEC`,
	"/api/v1/podtemplates":              `apiVersion: v1, kind: PodTemplate, template: ` + oneApp,
	"/api/v1/replicationcontrollers":    `apiVersion: v1, kind: ReplicationController, spec: {replicas: 0, template: ` + oneApp + `}`,
	"/apis/apps/v1/deployments":         `apiVersion: apps/v1, kind: Deployment, spec: {selector: {matchLabels: {app: a}}, template: ` + oneApp + `}`,
	"/apis/apps/v1/replicasets":         `apiVersion: apps/v1, kind: ReplicaSet, spec: {selector: {matchLabels: {app: a}}, template: ` + oneApp + `}`,
	"/apis/apps/v1/statefulsets":        `apiVersion: apps/v1, kind: StatefulSet, spec: {selector: {matchLabels: {app: a}}, template: ` + oneApp + `}`,
	"/apis/apps/v1/daemonsets":          `apiVersion: apps/v1, kind: DaemonSet, spec: {selector: {matchLabels: {app: a}}, template: ` + oneApp + `}`,
	"/apis/apps/v1/controllerrevisions": `apiVersion: apps/v1, kind: ControllerRevision, revision: 1, data: {spec: {template: ` + oneApp + `}}`,
	"/apis/batch/v1/jobs":               `apiVersion: batch/v1, kind: Job, spec: {template: ` + oneRun + `}`,
	"/apis/batch/v1/cronjobs":           `apiVersion: batch/v1, kind: CronJob, spec: {schedule: "@yearly", jobTemplate: {spec: {template: ` + oneRun + `}}}`,
}

// tenancy has an administrator, and the user alice, whose rights are limited to namespaces.
type tenancy struct {
	testing.TB
	plane        *plane
	admin, alice kubernetes.Interface
}

func (n tenancy) apply(client kubernetes.Interface, namespace, path, name, pod string) error {
	cut := strings.LastIndex(path, "/")
	manifest := fmt.Sprintf("{metadata: {name: %s}, %s}", name, strings.ReplaceAll(workloads[path], "SPEC", pod))
	return client.CoreV1().RESTClient().Patch(types.ApplyPatchType).AbsPath(path[:cut], "namespaces", namespace, path[cut:], name).
		Param("fieldManager", "test").Param("force", "true").Body([]byte(manifest)).Do(n.Context()).Error()
}

// namespace creates a namespace in which a subject has a role, and waits until pods can be created there.
func (n tenancy) namespace(name, role string, subject rbacv1.Subject) {
	must(n.admin.CoreV1().Namespaces().Create(n.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}, metav1.CreateOptions{}))(n)
	binding := &rbacv1.RoleBinding{ObjectMeta: metav1.ObjectMeta{Name: "tenant"}, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: role}, Subjects: []rbacv1.Subject{subject}}
	must(n.admin.RbacV1().RoleBindings(name).Create(n.Context(), binding, metav1.CreateOptions{}))(n)
	n.plane.ready("namespace "+name, func(context.Context) error { return n.apply(n.admin, name, "/api/v1/pods", "first", plainPod) })
}

func (n tenancy) expect(what string, err error, refusal string) {
	n.Helper()
	if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
		n.Errorf("%s: got %v, want %q", what, err, refusal)
	}
}

var alice = rbacv1.Subject{Kind: rbacv1.UserKind, Name: "alice"}

func tenantsGetNoRoot(t testing.TB, p *plane, cfg config.Config) {
	t.Helper()
	conf := must(clientcmd.BuildConfigFromFlags("", cfg.Kubeconfig.Path))(t)
	conf.QPS = -1
	asAlice := rest.CopyConfig(conf)
	asAlice.Impersonate.UserName = alice.Name
	n := tenancy{t, p, must(kubernetes.NewForConfig(conf))(t), must(kubernetes.NewForConfig(asAlice))(t)}
	n.namespace("team", "cluster-admin", alice)
	p.ready("rights of alice", func(context.Context) error { return n.apply(n.alice, "team", "/api/v1/pods", "plain", plainPod) })
	const advice = "kubectl label --overwrite namespace team " + baseline.Label
	for path := range workloads {
		n.expect("a tenant creates "+path, n.apply(n.alice, "team", path, "root", privilegedPod), advice)
	}
	const deployments = "/apis/apps/v1/deployments"
	n.expect("a plain Deployment", n.apply(n.alice, "team", deployments, "plain", plainPod), "")
	n.expect("that gets privileges", n.apply(n.alice, "team", deployments, "plain", privilegedPod), advice)
	debug := `{"spec": {"ephemeralContainers": [{"name": "debug", "image": "app", "securityContext": {"privileged": true}}]}}`
	_, err := n.alice.CoreV1().Pods("team").Patch(t.Context(), "plain", types.StrategicMergePatchType, []byte(debug), metav1.PatchOptions{}, "ephemeralcontainers")
	n.expect("an ephemeral container", err, advice)

	n.expect("an administrator", n.apply(n.admin, "team", deployments, "root", privilegedPod), "")
	for patch, refusal := range map[string]string{
		`{"spec": {"replicas": 2}}`: "",
		`{"spec": {"template": {"metadata": {"annotations": {"kubectl.kubernetes.io/restartedAt": "now"}}}}}`:                       "",
		`{"spec": {"template": {"spec": {"containers": [{"name": "c", "image": "other"}]}}}}`:                                       advice,
		`{"spec": {"template": {"metadata": {"annotations": {"container.apparmor.security.beta.kubernetes.io/c": "unconfined"}}}}}`: advice,
	} {
		_, err := n.alice.AppsV1().Deployments("team").Patch(t.Context(), "root", types.StrategicMergePatchType, []byte(patch), metav1.PatchOptions{})
		n.expect(patch, err, refusal)
	}
	p.ready("pods of the administrator's Deployment", func(ctx context.Context) error {
		if created := must(n.admin.AppsV1().Deployments("team").Get(ctx, "root", metav1.GetOptions{}))(t).Status.Replicas; created < 2 {
			return fmt.Errorf("it has %d", created)
		}
		return nil
	})
	n.expect("a deletion", n.alice.AppsV1().Deployments("team").Delete(t.Context(), "root", metav1.DeleteOptions{}), "")

	label := []byte(`{"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "privileged"}}}`)
	for _, subresource := range [][]string{nil, {"status"}} {
		_, err = n.alice.CoreV1().Namespaces().Patch(t.Context(), "team", types.MergePatchType, label, metav1.PatchOptions{}, subresource...)
		n.expect("a tenant sets the label", err, "gives root on the nodes")
	}
	must(n.admin.CoreV1().Namespaces().Patch(t.Context(), "team", types.MergePatchType, label, metav1.PatchOptions{}))(t)
	n.expect("with the label", n.apply(n.alice, "team", deployments, "root", privilegedPod), "")
	n.upgradeLabelsOnlyWhatWouldBreak()
}

func (n tenancy) upgradeLabelsOnlyWhatWouldBreak() {
	cases := map[string]struct {
		role    string
		subject rbacv1.Subject
		pod     string
		want    string
	}{
		"editor":        {"edit", alice, privilegedPod, "privileged"},
		"operator":      {"edit", rbacv1.Subject{Kind: rbacv1.ServiceAccountKind, Name: "operator"}, privilegedPod, "privileged"},
		"viewer":        {"view", alice, privilegedPod, ""},
		"harmless":      {"edit", alice, plainPod, ""},
		"administrator": {"edit", rbacv1.Subject{Kind: rbacv1.GroupKind, Name: "system:masters"}, privilegedPod, ""},
		"labelled":      {"edit", alice, privilegedPod, "baseline"},
	}
	for name, c := range cases {
		n.namespace(name, c.role, c.subject)
		must(0, n.apply(n.admin, name, "/apis/apps/v1/daemonsets", "agent", c.pod))(n)
	}
	must(0, n.apply(n.admin, "harmless", "/api/v1/pods", "debugger", privilegedPod))(n)
	finished := []byte(`{"status": {"phase": "Succeeded"}}`)
	must(n.admin.CoreV1().Pods("harmless").Patch(n.Context(), "debugger", types.MergePatchType, finished, metav1.PatchOptions{}, "status"))(n)
	level := []byte(`{"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "baseline"}}}`)
	must(n.admin.CoreV1().Namespaces().Patch(n.Context(), "labelled", types.MergePatchType, level, metav1.PatchOptions{}))(n)
	n.plane.ready("labels of the upgrade", func(ctx context.Context) error {
		must(0, baseline.LabelDependentNamespaces(ctx, n.admin))(n)
		for name, c := range cases {
			if got := must(n.admin.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{}))(n).Labels["pod-security.kubernetes.io/enforce"]; got != c.want {
				return fmt.Errorf("namespace %s has the level %q, want %q", name, got, c.want)
			}
		}
		return nil
	})
}
