package deletions

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes"
)

var deleting = metav1.ObjectMeta{DeletionTimestamp: &metav1.Time{Time: time.Unix(1e9, 0)}}

func secret(password string) *corev1.Secret {
	return &corev1.Secret{Data: map[string][]byte{"password": []byte(password)}}
}

func passwordIn(o objects.Object) string {
	if o.Unstructured == nil {
		return ""
	}
	text, _, _ := unstructured.NestedString(o.Object, "data", "password")
	return string(must(base64.StdEncoding.DecodeString(text)))
}

func release(status string) *corev1.Secret {
	s := secret(status)
	s.Labels = map[string]string{"owner": "helm", "status": status}
	return s
}

// claim returns a claim that is bound unless volume is "".
func claim(volume string, m metav1.ObjectMeta) *corev1.PersistentVolumeClaim {
	c := &corev1.PersistentVolumeClaim{ObjectMeta: m, Spec: corev1.PersistentVolumeClaimSpec{VolumeName: volume, StorageClassName: new("fast")}}
	if volume != "" {
		c.Status.Phase = corev1.ClaimBound
	}
	return c
}

func deployment(generation int64) *appsv1.Deployment {
	return &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Generation: generation}}
}

func custom(kind string, metadata map[string]any) map[string]any {
	return map[string]any{"apiVersion": "example.com/v1", "kind": kind, "metadata": metadata}
}

// install creates an application with a bound claim.
func (c *cluster) install(namespace string) {
	c.put("namespaces/"+namespace, &corev1.Namespace{})
	c.put("persistentvolumes/pv-"+namespace, &corev1.PersistentVolume{})
	c.put("persistentvolumeclaims/"+namespace+"/data", claim("pv-"+namespace, metav1.ObjectMeta{}))
	c.put("secrets/"+namespace+"/db", secret("first"))
	c.put("services/specs/"+namespace+"/web", &corev1.Service{})
	c.put("deployments/"+namespace+"/web", deployment(1))
}

func TestUninstallationIsSavedAsItWasBeforeItsFirstStep(t *testing.T) {
	onEachDatastore(t, func(t *testing.T, c *cluster) {
		s := c.start("one")
		c.install("shop")
		c.install("shop2")
		ofRelease := metav1.ObjectMeta{Annotations: map[string]string{"meta.helm.sh/release-namespace": "shop"}}
		c.put("clusterroles/of-release", &rbacv1.ClusterRole{ObjectMeta: ofRelease})
		c.put("clusterroles/bound", &rbacv1.ClusterRole{})
		c.put("clusterroles/other", &rbacv1.ClusterRole{})
		c.put("rolebindings/shop/web", &rbacv1.RoleBinding{RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: "bound"}})
		c.put("storageclasses/fast", &storagev1.StorageClass{})
		c.put("storageclasses/slow", &storagev1.StorageClass{})
		c.put("events/shop/started", &corev1.Event{})
		c.put("configmaps/shop/pruned", &corev1.ConfigMap{})
		chart := map[string]any{"kind": "HelmChart", "spec": map[string]any{"targetNamespace": "shop"}}
		c.put("helm.cattle.io/helmcharts/kube-system/shop", chart)

		// The last update prunes an object, which must not take the snapshot back in time.
		const v2 = "secrets/shop/sh.helm.release.v1.shop.v2"
		c.delete("configmaps/shop/pruned")
		c.put("deployments/shop/web", deployment(2))
		c.put(v2, release("deployed"))
		s.want("shop", 0)

		chart["metadata"] = map[string]any{"deletionTimestamp": "2027-01-01T00:00:00Z"}
		c.put("helm.cattle.io/helmcharts/kube-system/shop", chart)
		c.put(v2, release("uninstalling"))
		c.delete("services/specs/shop/web", "deployments/shop/web", "clusterroles/of-release", "secrets/shop/db")
		c.put("persistentvolumeclaims/shop/data", claim("pv-shop", deleting))
		c.delete(v2, "persistentvolumeclaims/shop/data")

		e := s.want("", 1)[0]
		got := s.content(e)
		want := []string{
			"clusterroles/bound", "clusterroles/of-release", "deployments/web", "helmcharts/shop", "namespaces/shop", "persistentvolumeclaims/data",
			"persistentvolumes/pv-shop", "rolebindings/web", "secrets/db", "secrets/sh.helm.release.v1.shop.v2", "services/web", "storageclasses/fast",
		}
		if names := slices.Sorted(maps.Keys(got)); !slices.Equal(names, want) {
			t.Fatalf("the snapshot has\n%v, want\n%v", names, want)
		}
		if status := passwordIn(got["secrets/sh.helm.release.v1.shop.v2"]); status != "deployed" || got["deployments/web"].GetGeneration() != 2 {
			t.Errorf("the release is %s, and the Deployment has generation %d", status, got["deployments/web"].GetGeneration())
		}
		if got["helmcharts/shop"].GetDeletionTimestamp() != nil {
			t.Error("the HelmChart is being deleted")
		}
		if len(e.Claims) != 1 || e.Claims[0].Volume != "pv-shop" || e.Cluster != "cluster" || e.LastRevision != e.Revision+6 {
			t.Errorf("wrong description: %+v", e)
		}
	})
}

func TestDeletedNamespaceIsSavedOnceWithoutARequest(t *testing.T) {
	onEachDatastore(t, func(t *testing.T, c *cluster) {
		s := c.start("one")
		c.install("shop")
		c.put("storageclasses/fast", &storagev1.StorageClass{})
		c.delete("storageclasses/fast") // the first object in the manifest
		c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: deleting})
		if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
			if len(must(s.recorder.shelf.list("shop"))) == 0 {
				return errors.New("no snapshot")
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		c.put("secrets/shop/db", secret("changed while it ends"))
		c.delete("secrets/shop/db", "deployments/shop/web", "persistentvolumeclaims/shop/data", "namespaces/shop")
		got := s.content(s.want("shop", 1)[0])
		if got["namespaces/shop"].GetDeletionTimestamp() != nil || passwordIn(got["secrets/db"]) != "first" || got["storageclasses/fast"].Name == "" {
			t.Errorf("wrong state: %v", got)
		}
	})
}

func TestOnlyNamespacesWithDataAreSaved(t *testing.T) {
	t.Parallel()
	c := newCluster(t, true)
	s := c.start("one")
	c.install("shop")
	c.delete("secrets/shop/db", "persistentvolumeclaims/shop/data")
	s.want("shop", 1)

	// The application is applied again with a new password, and its claim waits for the former data.
	c.put("persistentvolumeclaims/shop/data", claim("", metav1.ObjectMeta{}))
	c.put("secrets/shop/db", secret("generated again"))
	c.put("secrets/shop/other", secret("other"))
	c.delete("secrets/shop/db")
	s.want("shop", 1)

	c.put("persistentvolumeclaims/shop/data", claim("pv-shop", metav1.ObjectMeta{}))
	c.delete("secrets/shop/other")
	if got := passwordIn(s.content(s.want("shop", 2)[1])["secrets/other"]); got != "other" {
		t.Errorf("after the claim was bound, the Secret has %q", got)
	}
}

func TestCustomResourceCountsIfItOwnsAClaim(t *testing.T) {
	t.Parallel()
	c := newCluster(t, true)
	s := c.start("one")
	c.install("shop")
	c.put("example.com/reports/shop/a", custom("Report", map[string]any{"uid": "report"}))
	c.put("example.com/databases/shop/a", custom("Database", map[string]any{"uid": "database"}))
	for _, name := range []string{"databases", "unused"} {
		c.put("apiextensions.k8s.io/customresourcedefinitions/"+name+".example.com",
			map[string]any{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition"})
	}
	c.put("persistentvolumeclaims/shop/data", claim("pv-shop", metav1.ObjectMeta{OwnerReferences: []metav1.OwnerReference{{UID: "database"}}}))
	c.delete("example.com/reports/shop/a")
	s.want("shop", 0)
	c.delete("example.com/databases/shop/a")
	got := s.content(s.want("shop", 1)[0])
	if got["databases/a"].Name == "" || got["customresourcedefinitions/databases.example.com"].Name == "" {
		t.Errorf("the resource or its definition is missing: %v", slices.Collect(maps.Keys(got)))
	}
	if got["customresourcedefinitions/unused.example.com"].Name != "" {
		t.Error("the snapshot has an unused definition")
	}
}

func TestRateLimitLosesNoObject(t *testing.T) {
	t.Parallel()
	c := newCluster(t, true)
	s := c.start("one")
	c.install("shop")
	const count = 40
	for i := range count {
		c.put(fmt.Sprint("secrets/shop/s", i), secret("short-lived"))
		c.delete(fmt.Sprint("secrets/shop/s", i))
	}
	list, _, _ := s.clientWith().List(t.Context(), "shop")
	if len(list) > allowance+2 {
		t.Errorf("%d snapshots", len(list))
	}
	all := map[string]objects.Object{}
	for _, e := range list {
		maps.Copy(all, s.content(e))
	}
	for i := range count {
		if passwordIn(all[fmt.Sprint("secrets/s", i)]) != "short-lived" {
			t.Errorf("Secret %d is lost", i)
		}
	}
}

func TestStartCatchesUp(t *testing.T) {
	onEachDatastore(t, func(t *testing.T, c *cluster) {
		s := c.start("one")
		c.install("shop")
		c.install("blog")
		c.install("wiki")
		c.delete("secrets/shop/db")
		first := s.want("shop", 1)[0]
		s.stop()
		c.delete("deployments/shop/web", "services/specs/blog/web", "secrets/blog/db")

		s = c.start("one")
		if e := s.want("shop", 1)[0]; e.Name != first.Name || !e.Created.Equal(first.Created) || e.LastRevision != first.LastRevision+1 {
			t.Errorf("the burst has not continued: %+v, then %+v", first, e)
		}
		if got := s.content(s.want("blog", 1)[0]); got["services/web"].Name == "" {
			t.Error("the Service is missing")
		}
		s.stop()

		kept := 0
		if c.isKine {
			kept = 1000 // it never compacts these
		}
		for i := range kept + 10 {
			c.putRaw("/registry/leases/a/b", fmt.Append(nil, i))
		}
		must(c.client.Compact(t.Context(), must(c.client.Get(t.Context(), clusterKey)).Header.Revision-int64(kept)))
		c.delete("secrets/wiki/db")
		s = c.start("one")
		s.want("", 3)
	})
}

func TestSnapshotsOutliveAServer(t *testing.T) {
	t.Parallel()
	c := newCluster(t, false)
	one, two := c.start("one"), c.start("two")
	c.install("shop")
	c.delete("secrets/shop/db")
	list, _, err := one.clientWith(two).List(t.Context(), "shop")
	if err != nil || len(list) != 1 || !slices.Equal(list[0].Servers, []string{"one", "two"}) {
		t.Fatalf("got %+v, %v", list, err)
	}
	name := list[0].Name
	two.stop()
	joined := c.start("joined")
	client := joined.clientWith(two, one)
	list, unanswered, err := client.List(t.Context(), "shop")
	if err != nil || len(list) != 1 || len(unanswered) != 1 || unanswered[0].Server != "two" {
		t.Errorf("without a server: %+v, %v, %v", list, unanswered, err)
	}
	open := func(file string) error {
		s, err := backup.KeyringOf(c.cfg).Open(file)
		if err == nil && s.Namespace != "shop" {
			t.Errorf("the metadata has namespace %q", s.Namespace)
		}
		return err
	}
	if err := client.WithFile(t.Context(), name, open); err != nil {
		t.Errorf("download: %v", err)
	}
	if err := os.WriteFile(two.recorder.shelf.file(name), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := two.clientWith(one).WithFile(t.Context(), name, open); err != nil {
		t.Errorf("with a damaged file: %v", err)
	}
	if err := client.Delete(t.Context(), name); err == nil || !strings.Contains(err.Error(), "on server two") {
		t.Errorf("deletion without a server: %v", err)
	}
	one.want("shop", 0)
	if err := joined.clientWith(one).WithFile(t.Context(), name, open); err == nil || !strings.Contains(err.Error(), "there is no snapshot") {
		t.Errorf("after the deletion: %v", err)
	}
}

func TestSnapshotOpensWithTheTokenAndIsNoBackupOfTheCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, true)
	s := c.start("one")
	c.install("shop")
	c.delete("secrets/shop/db")
	e := s.want("shop", 1)[0]
	ring := backup.Keyring{Paths: formatstest.Machine(t, t.TempDir()).Paths(), TokenFile: c.cfg.Paths().TokenFile}
	opened, err := ring.Open(s.recorder.shelf.file(e.Name))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := store.Fetch(t.Context(), store.Owner{}, ring, e.Name); err == nil || !strings.Contains(err.Error(), "only namespace shop") {
		t.Errorf("restore of the cluster: %v", err)
	}
	must(store.UpdateDescription(opened, time.Now()))
	if list := must(store.Dir(s.recorder.shelf.dir).List()); len(list) != 1 || !strings.Contains(list[0].Problem, "only namespace shop") {
		t.Errorf("among the snapshots of the cluster: %+v", list)
	}
}

func TestRetentionAsksForTheTrash(t *testing.T) {
	t.Parallel()
	c := newCluster(t, true)
	s := c.start("one")
	c.install("shop")
	c.delete("secrets/shop/db")
	s.want("shop", 1)
	later := time.Now().Add(week + time.Hour)
	if _, hasExpired := s.recorder.shelf.state(later, week); !hasExpired {
		t.Error("no pass is due")
	}
	cutOff := &Recorder{Options: s.recorder.Options, shelf: s.recorder.shelf}
	cutOff.FindCopies = func(context.Context) (volumes.Found, error) { return volumes.Found{}, errors.New("no quorum") }
	if err := cutOff.pruneOnce(t.Context(), later); err != nil {
		t.Fatal(err)
	}
	s.want("shop", 1)
	if err := s.recorder.pruneOnce(t.Context(), later); err != nil {
		t.Fatal(err)
	}
	s.want("shop", 0)
	if count := must(Count(s.recorder.Paths)); count != 0 {
		t.Errorf("%d files are left", count)
	}
}
