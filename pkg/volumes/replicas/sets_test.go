package replicas

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// meta describes an object in the namespace shop. Its owner is Kind/name, or "".
func meta(name, owner string) metav1.ObjectMeta {
	m := metav1.ObjectMeta{Namespace: "shop", Name: name}
	if kind, ownerName, isOwned := strings.Cut(owner, "/"); isOwned {
		versions := map[string]string{"StatefulSet": "apps/v1", "ReplicaSet": "apps/v1", "Job": "batch/v1", "Cluster": "db.example/v1", "Member": "db.example/v1"}
		m.OwnerReferences = []metav1.OwnerReference{{APIVersion: versions[kind], Kind: kind, Name: ownerName}}
	}
	return m
}

func claim(name, owner string) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{ObjectMeta: meta(name, owner), Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "pvc-" + name}}
}

func podSpec(image string, claims ...string) corev1.PodSpec {
	spec := corev1.PodSpec{Containers: []corev1.Container{{Image: image}}}
	for _, name := range claims {
		source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name}}
		spec.Volumes = append(spec.Volumes, corev1.Volume{VolumeSource: source})
	}
	return spec
}

func pod(name, owner string, claims ...string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: meta(name, owner), Spec: podSpec("postgres", claims...)}
}

// statefulSet is scaled to zero.
func statefulSet(name, owner string, spec corev1.PodSpec, templates ...string) *appsv1.StatefulSet {
	set := &appsv1.StatefulSet{ObjectMeta: meta(name, owner), Spec: appsv1.StatefulSetSpec{Replicas: new(int32)}}
	set.Spec.Template.Spec = spec
	for _, template := range templates {
		set.Spec.VolumeClaimTemplates = append(set.Spec.VolumeClaimTemplates, corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: template}})
	}
	return set
}

func deployment(name, owner string, claims ...string) *appsv1.Deployment {
	d := &appsv1.Deployment{ObjectMeta: meta(name, owner)}
	d.Spec.Template.Spec = podSpec("postgres", claims...)
	return d
}

func custom(kind, name, owner string) *metav1.PartialObjectMetadata {
	return &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "db.example/v1", Kind: kind}, ObjectMeta: meta(name, owner)}
}

// expectSets checks what Check finds if all claims among the objects are replaced.
func expectSets(t *testing.T, situation, want string, objects ...runtime.Object) {
	t.Helper()
	var replaced []string
	for _, o := range objects {
		if c, isClaim := o.(*corev1.PersistentVolumeClaim); isClaim {
			replaced = append(replaced, c.Namespace+"/"+c.Name)
		}
	}
	var conflict Error
	errors.As(Check(objects, replaced), &conflict)
	var found []string
	for _, s := range conflict.Sets {
		found = append(found, fmt.Sprintf("%s: %s", s.Owner, strings.Join(s.Claims, " ")))
	}
	if got := strings.ReplaceAll(strings.Join(found, "; "), "shop/", ""); got != want {
		t.Errorf("%s: the replicas are %q, want %q", situation, got, want)
	}
}

func TestReplicasOfStatefulSet(t *testing.T) {
	t.Parallel()
	db := statefulSet("db", "", podSpec("postgres", "shared"), "data", "wal")
	first, second := claim("data-db-0", ""), claim("data-db-1", "")
	const both = "StatefulSet db: data-db-0 data-db-1"
	expectSets(t, "scaled to zero", both, db, first, second, claim("data-db-old-2", ""))
	expectSets(t, "with a shared claim", both, db, first, second, claim("shared", ""),
		pod("db-0", "StatefulSet/db", "data-db-0", "shared"), pod("db-1", "StatefulSet/db", "data-db-1", "shared"))
	expectSets(t, "orphaned pods", both, first, second, pod("db-0", "StatefulSet/db", "data-db-0"), pod("db-1", "StatefulSet/db", "data-db-1"))
	expectSets(t, "a pod that mounts both", both, db, first, second, pod("debug", "", "data-db-0", "data-db-1"))
	expectSets(t, "one replica", "", db, first, pod("db-0", "StatefulSet/db", "data-db-0"))
	expectSets(t, "one replica with three claims", "", db, first, claim("wal-db-0", ""), claim("shared", ""))
	expectSets(t, "two StatefulSets", "", db, first, statefulSet("other", "", podSpec("postgres"), "data"), claim("data-other-1", ""))
	expectSets(t, "no templates", "", statefulSet("web", "", podSpec("web", "a", "b")), claim("a", ""), claim("b", ""),
		pod("web-0", "StatefulSet/web", "a", "b"), pod("web-1", "StatefulSet/web", "a", "b"))
	expectSets(t, "the other claim waits", "", db, first, &corev1.PersistentVolumeClaim{ObjectMeta: second.ObjectMeta})
	elsewhere := claim("data-db-1", "")
	elsewhere.Namespace = "blog"
	expectSets(t, "another namespace", "", db, first, elsewhere)
}

func TestReplicasOfOperator(t *testing.T) {
	t.Parallel()
	const owner = "Cluster/pg-16"
	cluster := custom("Cluster", "pg-16", "")
	data, wal, other := claim("pg-16-1", owner), claim("pg-16-1-wal", owner), claim("pg-16-2", owner)
	primary := pod("pg-16-1", owner, "pg-16-1", "pg-16-1-wal")
	const all = "Cluster.db.example pg-16: pg-16-1 pg-16-1-wal pg-16-2"
	expectSets(t, "two instances", all, cluster, data, wal, other, primary, pod("pg-16-2", owner, "pg-16-2"))
	expectSets(t, "one of them is stopped", all, cluster, data, wal, other, primary)
	expectSets(t, "both are stopped", all, cluster, data, wal, other)
	expectSets(t, "one instance", "", cluster, data, wal, primary)
	expectSets(t, "one stopped instance", "", cluster, data, wal, claim("pg-16-1-tbs-2", owner))
	expectSets(t, "one instance without ordinals", "", cluster, claim("a", owner), claim("b", owner), pod("db", "", "a", "b"))
	expectSets(t, "stopped instances without ordinals", "Cluster.db.example pg-16: a b", cluster, claim("a", owner), claim("b", owner))

	a, b := claim("a", ""), claim("b", "")
	const pair = "Cluster.db.example pg-16: a b"
	expectSets(t, "only the pods are owned", pair, cluster, a, b, pod("x", owner, "a"), pod("y", owner, "b"))
	expectSets(t, "a Deployment for each", pair, cluster, a, b, deployment("x", owner, "a"), deployment("y", owner, "b"))
	expectSets(t, "a StatefulSet for each", pair, cluster, a, b,
		statefulSet("x", owner, podSpec("postgres:16", "a")), statefulSet("y", owner, podSpec("mirror.test:5000/postgres@sha256:0", "b")))
	expectSets(t, "a StatefulSet with a template for each", "Cluster.db.example pg-16: data-x-0 data-y-0", cluster, claim("data-x-0", ""), claim("data-y-0", ""),
		statefulSet("x", owner, podSpec("postgres"), "data"), statefulSet("y", owner, podSpec("postgres"), "data"))
	expectSets(t, "a database and a cache", "", cluster, a, b, statefulSet("x", owner, podSpec("postgres", "a")), statefulSet("y", owner, podSpec("redis", "b")))
	expectSets(t, "an owner for each", pair, cluster, a, b, custom("Member", "x", owner), custom("Member", "y", owner),
		pod("x", "Member/x", "a"), pod("y", "Member/y", "b"))
	expectSets(t, "pods of a Job", "", a, b, pod("x", "Job/dump", "a"), pod("y", "Job/dump", "b"))

	second := claim("blog-1", "Cluster/blog")
	expectSets(t, "two databases", "", cluster, data, custom("Cluster", "blog", ""), second)
	expectSets(t, "two unknown owners", "operator db.example: blog-1 pg-16-1", data, second)
}

func TestOnlyReplacedClaimsCount(t *testing.T) {
	t.Parallel()
	objects := []runtime.Object{statefulSet("db", "", podSpec("postgres"), "data"), claim("data-db-0", ""), claim("data-db-1", ""), claim("files", "")}
	if err := Check(objects, []string{"shop/files", "blog/data-db-0"}); err != nil {
		t.Errorf("other claims are refused: %v", err)
	}
	err := Check(objects, []string{"shop/data-db-1"})
	for _, want := range []string{"shop/data-db-0, shop/data-db-1", "different moments", "fail over", "docs/recover.md#", "--replace-replicas"} {
		if text := fmt.Sprint(err, hint.Of(err)); !strings.Contains(text, want) {
			t.Errorf("the refusal %q does not contain %q", text, want)
		}
	}
}
