//go:build e2e

package e2e

import (
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// releaseOfShop installs a chart in the namespace shop.
const releaseOfShop = `
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: shop, namespace: kube-system}
spec: {targetNamespace: shop, chartContent: %s}
`

// claimInUse has a finalizer, so its deletion is only requested while the pod runs.
const claimInUse = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: shop}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: bare, namespace: shop}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: web, image: "` + scenario.WebImage + `", imagePullPolicy: Never, volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
`

func TestDeletedObjectsAreKept(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("deleted"), "")
	s.MustStartKelp(t)
	s.MakeNamespace(t, "shop")
	s.Apply(t, claimInUse)
	s.Apply(t, fmt.Sprintf(releaseOfShop, base64.StdEncoding.EncodeToString(scenario.ChartArchive(t, "web", "1.0.0"))))
	s.AwaitChart(t, "shop", "1.0.0")
	s.AwaitPodNamed(t, "shop", "bare", scenario.VolumesBack)
	const (
		list   = "kelp snapshot list --deleted -o name"
		newest = "$(" + list + " | tail -1)"
	)
	check := func(script, want string) {
		t.Helper()
		if got := s.MustShell(t, script); got != want {
			t.Fatalf("%s: got %q, want %q", script, got, want)
		}
	}

	// An uninstallation is one burst, and its snapshot has the release from before Helm's first write.
	s.MustShell(t, "kelp kubectl -n kube-system delete helmchart shop")
	check(list+" | wc -l", "1")
	check("kelp snapshot show "+newest+" secret/sh.helm.release.v1.shop.v1 | grep -o 'status: .*'", "status: deployed")
	check("kelp snapshot show "+newest+" -o name | grep -cE '^(service|deployment.apps|helmchart.helm.cattle.io)/shop$'", "3")

	// A Secret that is seconds old comes back with its namespace, after a rotation of its key and a crash.
	s.MustShell(t, "kelp secrets-encrypt rotate")
	s.MustShell(t, inShop+"create secret generic key --from-literal=word=swordfish; "+inShop+"exec bare -- sh -c 'echo precious >/data/file'")
	s.MustShell(t, "kelp kubectl delete namespace shop --wait=false")
	if err := s.Kill9(t.Context(), "kelp"); err != nil {
		t.Fatal(err)
	}
	s.MustStartKelp(t)
	s.AwaitOutputWithin(t, scenario.VolumesBack, "kelp kubectl get namespace shop --ignore-not-found", "")
	check(list+" | wc -l", "2")
	name := s.MustShell(t, "echo "+newest)
	t.Log(s.RunBlock(t, "data.md", "deleted-objects", scenario.Placeholders{"$SNAPSHOT", name}))
	s.MustShell(t, "kelp snapshot restore "+name+" --namespace shop --prefer newest")
	s.AwaitPodNamed(t, "shop", "bare", scenario.VolumesBack)
	check(inShop+"get secret key -o jsonpath={.data.word} | base64 -d", "swordfish")
	check(inShop+"exec bare -- cat /data/file", "precious")

	// It is no snapshot of the cluster.
	check("kelp snapshot list -o name >list; kelp kubectl get snapshots -o name >>list; grep -c deleted- list || true", "0")
	s.MustStopKelp(t)
	s.CheckError(t, "contains only namespace shop", "snapshot", "restore", name)
	s.CheckError(t, "contains only namespace shop", "snapshot", "restore", "/var/lib/kelp/server/deleted-objects/"+name+".snapshot.zst")
	s.MustStartKelp(t)
	s.MustShell(t, "kelp snapshot delete "+name)
	s.CheckError(t, "there is no snapshot", "snapshot", "show", name)
}
