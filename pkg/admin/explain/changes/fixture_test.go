package changes

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

const day = 24 * time.Hour

// The objects that can fail.
const (
	web  = "Deployment shop/web"
	site = "Ingress shop/web"
)

func ago(d time.Duration) metav1.Time { return metav1.NewTime(noon.Add(-d)) }

// shop is a site with a Deployment, whose ConfigMap names the Service of a database. It was installed ten days ago.
type shop struct {
	observe.Evidence
	settings objects.Setting
}

var settingsName = objects.Name{Kind: objects.ConfigMap, Namespace: "shop", Name: "settings"}

// write records a write as the API server does. The fields are in the format of managedFields.
func write(o *metav1.ObjectMeta, manager string, age time.Duration, fields string) {
	o.ManagedFields = append(o.ManagedFields, metav1.ManagedFieldsEntry{Manager: manager, Time: new(ago(age)), FieldsV1: metav1.NewFieldsV1(fields)})
	o.ResourceVersion = versionAt(age)
}

func versionAt(age time.Duration) string { return strconv.FormatInt(ago(age).Unix(), 10) }

const (
	dataFields     = `{"f:data": {"f:host": {}}}`
	specFields     = `{"f:spec": {"f:selector": {}}}`
	templateFields = `{"f:spec": {"f:template": {"f:spec": {}}}}`
)

func createdAt(name string, age time.Duration) metav1.ObjectMeta {
	o := metav1.ObjectMeta{Namespace: "shop", Name: name, CreationTimestamp: ago(age)}
	write(&o, "kubectl-create", age, specFields)
	return o
}

func installed(name string) metav1.ObjectMeta { return createdAt(name, 10*day) }

func ownedBy(o metav1.ObjectMeta, kind, name string) metav1.ObjectMeta {
	o.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: name, Controller: new(true)}}
	return o
}

func templateOf(app string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": app}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: app, Image: app + ":1"}}},
	}
}

func newShop() *shop {
	s := &shop{settings: objects.Setting{ObjectMeta: installed("settings"), Services: []objects.Name{{Kind: service, Namespace: "shop", Name: "db"}}}}
	s.Now = noon
	c := &s.Cluster
	c.History.Namespaces = []string{"shop"}
	for _, app := range []string{"web", "db", "other"} {
		d := appsv1.Deployment{ObjectMeta: installed(app), Spec: appsv1.DeploymentSpec{Template: templateOf(app)}}
		if app == "web" {
			source := &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "settings"}}
			d.Spec.Template.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: source}}
		}
		c.Deployments = append(c.Deployments, d)
		s.roll(&d, 10*day, corev1.ConditionTrue)
		c.History.Services = append(c.History.Services, corev1.Service{ObjectMeta: installed(app), Spec: corev1.ServiceSpec{Selector: map[string]string{"app": app}}})
	}
	c.Ingresses = []networkingv1.Ingress{{ObjectMeta: installed("web")}}
	c.Websites = []objects.Website{{Report: routing.Report{Kind: "Ingress", Namespace: "shop", Name: "web"}, Backends: []objects.Backend{{Namespace: "shop", Service: "web"}}}}
	return s
}

func (s *shop) deployment(name string) *appsv1.Deployment {
	for i := range s.Cluster.Deployments {
		if s.Cluster.Deployments[i].Name == name {
			return &s.Cluster.Deployments[i]
		}
	}
	return nil
}

// roll adds the next ReplicaSet of a Deployment, with a pod.
func (s *shop) roll(d *appsv1.Deployment, age time.Duration, ready corev1.ConditionStatus) {
	number := 1
	for _, set := range s.Cluster.ReplicaSets {
		if set.OwnerReferences[0].Name == d.Name {
			number++
		}
	}
	set := appsv1.ReplicaSet{ObjectMeta: ownedBy(createdAt(fmt.Sprint(d.Name, "-", number), age), "Deployment", d.Name)}
	set.Annotations = map[string]string{"deployment.kubernetes.io/revision": strconv.Itoa(number)}
	set.Spec.Template = *d.Spec.Template.DeepCopy()
	set.Spec.Template.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = set.Name
	s.Cluster.ReplicaSets = append(s.Cluster.ReplicaSets, set)
	s.addPod(ownedBy(createdAt(set.Name+"-x", age), "ReplicaSet", set.Name), set.Spec.Template, ready)
}

func (s *shop) addPod(o metav1.ObjectMeta, template corev1.PodTemplateSpec, ready corev1.ConditionStatus) {
	p := corev1.Pod{ObjectMeta: o, Spec: template.Spec}
	p.Spec.NodeName = "main"
	p.Labels = template.Labels
	p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: ready, LastTransitionTime: o.CreationTimestamp}}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{}}
	s.Cluster.Pods = append(s.Cluster.Pods, p)
}

// update changes a template, and adds a pod that fails. The old pods stay.
func (s *shop) update(name, manager string, age time.Duration, change func(*corev1.PodTemplateSpec)) {
	d := s.deployment(name)
	change(&d.Spec.Template)
	write(&d.ObjectMeta, manager, age, templateFields)
	s.roll(d, age, corev1.ConditionFalse)
}

func newImage(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].Image = t.Labels["app"] + ":2" }

func (s *shop) restart(name string, age time.Duration) {
	s.update(name, "kubectl-rollout", age, func(t *corev1.PodTemplateSpec) {
		t.Annotations = map[string]string{"kubectl.kubernetes.io/restartedAt": age.String()}
	})
}

func (s *shop) deletePod(replicaSet string) {
	var kept []corev1.Pod
	for _, p := range s.Cluster.Pods {
		if p.Name != replicaSet+"-x" {
			kept = append(kept, p)
		}
	}
	s.Cluster.Pods = kept
}

// fail makes the first pod of the site not ready.
func (s *shop) fail(age time.Duration) {
	s.Cluster.Pods[0].Status.Conditions[0] = corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: ago(age)}
}

func (s *shop) evidence() observe.Evidence {
	s.Cluster.History.Settings = map[objects.Name]objects.Setting{settingsName: s.settings}
	return s.Evidence
}

// diagnose returns what the doctor adds to a problem of an object.
func (s *shop) diagnose(object string) string {
	f := AddToFindings(s.evidence(), []issue.Issue{{Level: issue.Problem, About: named(object)}})[0]
	if f.Since == "" {
		return strings.Join(f.Next, " → ")
	}
	return strings.Join(append([]string{string(f.Relation) + ": " + f.Since}, f.Next...), " → ")
}

func (s *shop) expect(t *testing.T, object, want string) {
	t.Helper()
	if got := s.diagnose(object); got != want {
		t.Errorf("%s:\n got %s\nwant %s", object, got, want)
	}
}

func (s *shop) expectStart(t *testing.T, object, want string) {
	t.Helper()
	if got := s.diagnose(object); !strings.HasPrefix(got, want) {
		t.Errorf("%s:\n got %s\nwant %s…", object, got, want)
	}
}

// named reads a name such as "Deployment shop/web".
func named(text string) objects.Name {
	kind, rest, _ := strings.Cut(text, " ")
	namespace, name, _ := strings.Cut(rest, "/")
	return objects.Name{Kind: kind, Namespace: namespace, Name: name}
}
