package namespace

import (
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

func TestOnlyTheUIDProvesThatAClaimHadAVolume(t *testing.T) {
	t.Parallel()
	const pv = `persistentvolumes//disk {spec: {claimRef: {namespace: shop, name: db, uid: db}}}`
	for claim, want := range map[string]string{
		`persistentvolumeclaims/shop/db {spec: {volumeName: disk}}`:                              "disk",
		`persistentvolumeclaims/team/copy {spec: {volumeName: disk}}`:                            "",
		`persistentvolumeclaims/shop/again {spec: {volumeName: disk}, status: {phase: Lost}}`:    "",
		`persistentvolumeclaims/team/guess {spec: {volumeName: gone}, status: {phase: Pending}}`: "",
		`persistentvolumeclaims/shop/moving {spec: {volumeName: gone}, status: {phase: Lost}}`:   "gone",
		`persistentvolumeclaims/shop/pending`:                                                    "pvc-pending",
	} {
		it := parse(t, claim)
		got, err := indexOf([]objects.Object{it.Object, parse(t, pv).Object}).formerVolume(it)
		if (err == nil) != (want != "") || err == nil && got.Name != want {
			t.Errorf("%s has had %q, want %q: %v", claim, got.Name, want, err)
		}
	}
}

func TestTenantCannotBringBackClusterRoleForOthers(t *testing.T) {
	t.Parallel()
	role := func(name string) rbacv1.RoleRef { return rbacv1.RoleRef{Kind: "ClusterRole", Name: name} }
	edit := rbacv1.ClusterRole{AggregationRule: &rbacv1.AggregationRule{ClusterRoleSelectors: []metav1.LabelSelector{{MatchLabels: map[string]string{"role": "aggregated"}}}}}
	g := grants{
		roles:           []rbacv1.ClusterRole{edit},
		clusterBindings: []rbacv1.ClusterRoleBinding{{RoleRef: role("everywhere")}},
		bindings: []rbacv1.RoleBinding{
			{ObjectMeta: metav1.ObjectMeta{Namespace: "team"}, RoleRef: role("elsewhere")},
			{ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}, RoleRef: role("own")},
		},
	}
	for name, skipped := range map[string]bool{"everywhere": true, "elsewhere": true, "aggregated": true, "own": false} {
		if user := g.userOf(name, map[string]string{"role": name}, "shop"); (user != "") != skipped {
			t.Errorf("ClusterRole %s is used by %q", name, user)
		}
	}
	needed := needs{}
	needed.add(parse(t, `things.example.test/shop/a {roleRef: {kind: ClusterRole, name: forged}}`))
	if needed["clusterroles/forged"] {
		t.Error("a field of a custom resource brings back a ClusterRole")
	}
}
