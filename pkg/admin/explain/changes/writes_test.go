package changes

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/apis"
)

func (s *shop) addPolicy(o metav1.ObjectMeta, app string) *metav1.ObjectMeta {
	selector := metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
	s.Cluster.History.Policies = []networkingv1.NetworkPolicy{{ObjectMeta: o, Spec: networkingv1.NetworkPolicySpec{PodSelector: selector}}}
	return &s.Cluster.History.Policies[0].ObjectMeta
}

func (s *shop) addNamespace() *metav1.ObjectMeta {
	s.Cluster.Namespaces = []corev1.Namespace{{ObjectMeta: metav1.ObjectMeta{Name: "shop", CreationTimestamp: ago(10 * day)}}}
	return &s.Cluster.Namespaces[0].ObjectMeta
}

// bind gives the site the ServiceAccount web, and binds a role to a ServiceAccount.
func (s *shop) bind(name string) {
	s.deployment("web").Spec.Template.Spec.ServiceAccountName = "web"
	s.Cluster.History.Roles = []rbacv1.Role{{ObjectMeta: installed("reader")}}
	s.Cluster.History.Bindings = []rbacv1.RoleBinding{{
		ObjectMeta: installed("reads"),
		Subjects:   []rbacv1.Subject{{Kind: "ServiceAccount", Name: name}},
		RoleRef:    rbacv1.RoleRef{Kind: "Role", Name: "reader"},
	}}
}

func TestChangeOfEachDependencyIsNamed(t *testing.T) {
	for want, object := range map[string]func(*shop) *metav1.ObjectMeta{
		"ConfigMap shop/settings": func(s *shop) *metav1.ObjectMeta { return &s.settings.ObjectMeta },
		"Ingress shop/web":        func(s *shop) *metav1.ObjectMeta { return &s.Cluster.Ingresses[0].ObjectMeta },
		"Service shop/db":         func(s *shop) *metav1.ObjectMeta { return &s.Cluster.History.Services[1].ObjectMeta },
		"Deployment shop/db":      func(s *shop) *metav1.ObjectMeta { return &s.deployment("db").ObjectMeta },
		"NetworkPolicy shop/db":   func(s *shop) *metav1.ObjectMeta { return s.addPolicy(installed("db"), "db") },
		"NetworkPolicy shop/typo": func(s *shop) *metav1.ObjectMeta { return s.addPolicy(installed("typo"), "bd") },
		"Role shop/reader": func(s *shop) *metav1.ObjectMeta {
			s.bind("web")
			return &s.Cluster.History.Roles[0].ObjectMeta
		},
		"RoleBinding shop/reads": func(s *shop) *metav1.ObjectMeta {
			s.bind("wbe")
			return &s.Cluster.History.Bindings[0].ObjectMeta
		},
	} {
		s := newShop()
		write(&s.Cluster.History.Services[0].ObjectMeta, "kubectl-patch", 9*time.Minute, specFields) // not the last change
		write(object(s), "kubectl-edit", 4*time.Minute, specFields)
		text := "the change of " + want + " at 11:56 by kubectl-edit, which has set spec.selector → go back: apply your earlier manifest"
		s.expectStart(t, site, "last change: "+text)
		s.fail(3 * time.Minute)
		s.expectStart(t, site, "since: "+text)
	}
}

func TestNothingIsBlamedWithoutEvidence(t *testing.T) {
	const justBefore = 4 * time.Minute
	for name, change := range map[string]func(*shop){
		"long before the failure": func(s *shop) { write(&s.settings.ObjectMeta, "kubectl-edit", time.Hour, dataFields) },
		"after the failure":       func(s *shop) { write(&s.settings.ObjectMeta, "kubectl-edit", time.Minute, dataFields) },
		"by a controller":         func(s *shop) { write(&s.settings.ObjectMeta, "kube-controller-manager", justBefore, dataFields) },
		"only a label": func(s *shop) {
			write(&s.settings.ObjectMeta, "kubectl-label", justBefore, `{"f:metadata": {"f:labels": {}}}`)
		},
		"the first apply to a namespace": func(s *shop) {
			write(s.addNamespace(), "before-first-apply", justBefore, `{"f:metadata": {"f:labels": {"f:team": {}}}}`)
		},
		"the records of kubectl": func(s *shop) {
			const fields = `{"f:metadata": {"f:labels": {"f:kubernetes.io/metadata.name": {}}, "f:annotations": {"f:kubectl.kubernetes.io/last-applied-configuration": {}}}}`
			write(s.addNamespace(), "kubectl-client-side-apply", justBefore, fields)
		},
		"a Service in front of it": func(s *shop) {
			s.deployment("web").Spec.Template.Spec.Containers[0].Args = []string{"web"}
			s.Cluster.History.Services[0].ObjectMeta = createdAt("web", justBefore)
		},
		"an edit during the install": func(s *shop) {
			s.deployment("web").ObjectMeta = createdAt("web", justBefore)
			write(&s.settings.ObjectMeta, "kubectl-edit", justBefore+time.Second, dataFields)
		},
		"a finalizer": func(s *shop) {
			write(&s.Cluster.History.Services[1].ObjectMeta, "operator", justBefore, `{"f:metadata": {"f:finalizers": {}}}`)
		},
		"only the status": func(s *shop) {
			o := &s.deployment("web").ObjectMeta
			write(o, "operator", justBefore, `{"f:status": {}}`)
			o.ManagedFields[1].Subresource = "status"
		},
		"another application":    func(s *shop) { s.update("other", "kubectl-set", justBefore, newImage) },
		"a policy of other pods": func(s *shop) { s.addPolicy(createdAt("other", justBefore), "other") },
		"a namespace that was unread": func(s *shop) {
			s.update("web", "kubectl-set", justBefore, newImage)
			s.Cluster.History.Namespaces[0] = "x"
		},
		"a later write may hide the cause": func(s *shop) {
			write(&s.Cluster.History.Services[1].ObjectMeta, "kubectl-edit", justBefore, specFields)
			write(&s.settings.ObjectMeta, "kubectl-edit", time.Minute, dataFields)
		},
		"an object was deleted": func(s *shop) {
			s.update("web", "kubectl-set", justBefore, newImage)
			s.settings = objects.Setting{Missing: true}
		},
		"the node is down": func(s *shop) {
			write(&s.settings.ObjectMeta, "kubectl-edit", justBefore, dataFields)
			s.Cluster.Pods[0].Spec.NodeName = "far"
			s.Cluster.Nodes = []corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: "far"}}}
			s.Failover.Silent = map[string]bool{"far": true}
		},
		"a first deployment": func(s *shop) {
			s.deployment("web").ObjectMeta = createdAt("web", justBefore)
			s.settings.ObjectMeta = createdAt("settings", justBefore-3*time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop()
			s.fail(3 * time.Minute)
			change(s)
			s.expect(t, web, "")
		})
	}
}

func TestDatabaseWithTheNameOfItsClientDoesNotDependOnIt(t *testing.T) {
	s := newShop()
	s.deployment("db").Spec.Template.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "MARIADB_DATABASE", Value: "web"}}
	s.update("web", "kubectl-set", 4*time.Minute, newImage)
	s.Cluster.Pods[1].Status.Conditions[0] = corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: ago(time.Minute)}
	s.expectStart(t, "Deployment shop/db", "since: "+imageUpdate)
	s.deployment("web").Spec.Template.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "DB_HOST", Value: "db"}}
	s.expect(t, "Deployment shop/db", "")
}

func TestLabelOfTheNamespaceIsAChange(t *testing.T) {
	s := newShop()
	write(s.addNamespace(), "kubectl-label", 4*time.Minute, `{"f:metadata": {"f:labels": {"f:pod-security.kubernetes.io/enforce": {}}}}`)
	s.fail(3 * time.Minute)
	s.expectStart(t, web, "since: the change of Namespace shop at 11:56 by kubectl-label")
}

func TestMissingSecretOfASiteIsNotBlamedOnAChangeBehindIt(t *testing.T) {
	s := newShop()
	s.Cluster.Ingresses[0].Spec.TLS = []networkingv1.IngressTLS{{SecretName: "tls"}}
	write(&s.settings.ObjectMeta, "kubectl-edit", 4*time.Minute, dataFields)
	e := s.evidence()
	e.Cluster.History.Settings[objects.Name{Kind: objects.Secret, Namespace: "shop", Name: "tls"}] = objects.Setting{Missing: true}
	list := AddToFindings(e, []issue.Issue{{Level: issue.Warning, About: named(site)}})
	if len(list) != 2 || list[0].Since != "" {
		t.Errorf("got %+v, want the change only as a note", list)
	}
}

func TestNewPolicyIsAChange(t *testing.T) {
	s := newShop()
	s.addPolicy(createdAt("closed", 4*time.Minute), "db")
	s.fail(3 * time.Minute)
	s.expect(t, web, "since: the creation of NetworkPolicy shop/closed at 11:56 by kubectl-create → go back: correct or remove the new NetworkPolicy shop/closed")
}

func TestChangesOfOneApplyAreNamedTogether(t *testing.T) {
	s := newShop()
	s.update("web", "kubectl-set", 4*time.Minute, newImage)
	write(&s.settings.ObjectMeta, "kubectl-set", 4*time.Minute-time.Second, dataFields)
	s.expectStart(t, web, "since: "+imageUpdate+"; and the change of ConfigMap shop/settings at 11:56")
}

func TestRemovalIsDatedByTheWritesAroundIt(t *testing.T) {
	s := newShop()
	write(&s.Cluster.History.Services[1].ObjectMeta, "kubectl-edit", 6*time.Minute, specFields)
	s.settings.ResourceVersion = versionAt(5 * time.Minute)
	s.fail(3 * time.Minute)
	write(&s.Cluster.Pods[0].ObjectMeta, "kubelet", 3*time.Minute, specFields)
	s.expectStart(t, web, "since: the change of ConfigMap shop/settings between 11:54 and 11:57, which may only have removed fields")

	for i := range 10 { // all objects were written again
		o := installed(fmt.Sprint("role-", i))
		o.ResourceVersion = versionAt(5*time.Minute + time.Duration(i+1)*time.Second)
		s.Cluster.History.Roles = append(s.Cluster.History.Roles, rbacv1.Role{ObjectMeta: o})
	}
	s.expectStart(t, web, "since: the change of Service shop/db")
}

func TestWriteOfAControllerIsNoRemoval(t *testing.T) {
	for name, c := range map[string]struct {
		kind   string
		change func(*metav1.ObjectMeta)
		want   bool
	}{
		"a policy":                {"NetworkPolicy", func(o *metav1.ObjectMeta) { o.Generation = 2 }, true},
		"a policy as created":     {"NetworkPolicy", func(o *metav1.ObjectMeta) { o.Generation = 1 }, false},
		"the status of a Gateway": {"Gateway", func(o *metav1.ObjectMeta) { o.Generation = 2 }, false},
		"a new key for Secrets":   {objects.Secret, func(*metav1.ObjectMeta) {}, false},
		"an apply without a change": {objects.ConfigMap, func(o *metav1.ObjectMeta) {
			o.ManagedFields = append(o.ManagedFields, metav1.ManagedFieldsEntry{Manager: "kustomize-controller"})
		}, false},
	} {
		s := newShop()
		write(&s.Cluster.Pods[0].ObjectMeta, "kubelet", 6*time.Minute, specFields)
		o := installed("x")
		o.ResourceVersion = versionAt(5 * time.Minute)
		c.change(&o)
		g := newGraph(s.evidence())
		n := &node{Node: &references.Node{Object: &o, Name: objects.NameOf(c.kind, &o)}}
		g.nodes[n.Name] = n
		if _, _, got := newClock(g).unrecordedWrite(n); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestDatabaseThatWasScaledToZeroIsNamed(t *testing.T) {
	s := newShop()
	db := s.deployment("db")
	db.Spec.Replicas = new(int32(0))
	write(&db.ObjectMeta, "kelp", 4*time.Minute, `{"f:status": {}}`)
	s.fail(3 * time.Minute)
	s.expect(t, web, "since: the change of Deployment shop/db at 11:56, which set spec.replicas to 0")
}

func TestEarlierVersionComesFromTheLastSnapshotBeforeTheChange(t *testing.T) {
	s := newShop()
	s.Config.Node.Name = "main"
	for name, age := range map[string]time.Duration{"older": day, "before": time.Hour, "after": time.Minute} {
		spec := apis.SnapshotSpec{Node: "far", Created: ago(age).Time}
		s.Cluster.Snapshots = append(s.Cluster.Snapshots, apis.Snapshot{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec, Status: apis.SnapshotStatus{State: apis.SnapshotGood}})
	}
	write(&s.settings.ObjectMeta, "kubectl-edit", 4*time.Minute, dataFields)
	s.fail(3 * time.Minute)
	s.expect(t, web, "since: the change of ConfigMap shop/settings at 11:56 by kubectl-edit, which has set data.host → go back: apply ConfigMap shop/settings"+
		" as it was at 11:00; to print that version: on far: kelp snapshot show before configmap/settings --namespace shop")
}

func TestChangeWithoutAFailureIsOnlyANoteForAShortTime(t *testing.T) {
	s := newShop()
	write(&s.Cluster.Ingresses[0].ObjectMeta, "kubectl-edit", 4*time.Minute, specFields)
	list := AddToFindings(s.evidence(), nil)
	if len(list) != 1 || list[0].Level != issue.Note || list[0].Changes[0].Kind != "Ingress" {
		t.Errorf("got %+v, want a note about the Ingress", list)
	}
	if list := AddToFindings(s.evidence(), []issue.Issue{{Level: issue.Problem, About: named(site)}}); len(list) != 1 {
		t.Errorf("a note repeats the change of a problem: %+v", list)
	}
	s.Now = noon.Add(shortly)
	if list := AddToFindings(s.evidence(), nil); len(list) > 0 {
		t.Errorf("got %+v after %s", list, shortly)
	}
}

func TestNothingIsReadWhileAllWorks(t *testing.T) {
	working := issue.Verdicts{{Category: issue.Workload, Kind: "Deployment", Namespace: "shop", Name: "web", State: issue.Ready}}
	// This client has no connection, so a request would panic.
	if h := Observe(t.Context(), newShop().evidence(), working); len(h.Namespaces) > 0 {
		t.Errorf("read %v", h.Namespaces)
	}
}
