package namespace

import (
	"cmp"
	"encoding/json"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

func TestMigrationLeavesOutOnlyWhatBelongsToTheOldCluster(t *testing.T) {
	t.Parallel()
	const addon = `annotations: {objectset.rio.cattle.io/owner-gvk: "k3s.cattle.io/v1, Kind=Addon", objectset.rio.cattle.io/owner-name: `
	cases := []struct {
		want       Outcome
		line       string
		has, lacks string
	}{
		{want: "", line: `nodes//one`},
		{want: "", line: `services/default/kubernetes`},
		{want: "", line: `addons.k3s.cattle.io/kube-system/ccm`},
		{want: "", line: `ciliumnodes.cilium.io//of-one {metadata: {ownerReferences: [{uid: one}]}}`},
		{want: Skipped, line: `deployments/kube-system/coredns {metadata: {` + addon + `coredns}}}`},
		{want: Skipped, line: `replicasets/kube-system/coredns-1 {metadata: {ownerReferences: [{uid: coredns}]}}`},
		{want: Skipped, line: `helmcharts.helm.cattle.io/kube-system/traefik {metadata: {` + addon + `traefik}}}`},
		{want: Skipped, line: `secrets/kube-system/release {metadata: {labels: {owner: helm, name: traefik}}}`},
		{want: Skipped, line: `ingressclasses//class {metadata: {annotations: {meta.helm.sh/release-name: traefik, meta.helm.sh/release-namespace: kube-system}}}`},
		{want: Skipped, line: `daemonsets/kube-system/svclb-web {metadata: {labels: {svccontroller.k3s.cattle.io/svcname: web}}}`},
		{want: Skipped, line: `secrets/kube-system/one.node-password.k3s`},
		{want: Skipped, line: `helmcharts.helm.cattle.io/kube-system/gateway-api-crd {metadata: {` + addon + `gateway-api-crd}}}`},
		{want: Skipped, line: `secrets/kube-system/crds {metadata: {labels: {owner: helm, name: gateway-api-crd}}}`},
		{want: Skipped, line: `plans.upgrade.cattle.io/up/servers {spec: {upgrade: {image: rancher/k3s-upgrade}}}`},
		{want: Skipped, line: `plans.upgrade.cattle.io/up/agents {spec: {upgrade: {image: "mirror.example:5000/k3s-upgrade:v1"}}}`},
		{want: Skipped, line: `jobs/up/apply {metadata: {labels: {upgrade.cattle.io/plan: servers}}}`},
		{want: Created, line: `plans.upgrade.cattle.io/up/packages {spec: {upgrade: {image: ubuntu}}}`},
		{want: Created, line: `secrets/edge/own-release {metadata: {labels: {owner: helm, name: traefik}}}`},
		{want: Created, line: `secrets/kube-system/sealed-secrets-key`},
		{want: Created, line: `helmcharts.helm.cattle.io/kube-system/shop {metadata: {finalizers: [wrangler.cattle.io/x], ` + addon + `shop}}}`, lacks: "wrangler"},
		{want: Created, line: `storageclasses//nfs {metadata: {annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}`, has: "is-default"},
		{want: Created, line: `persistentvolumeclaims/shop/data {spec: {volumeName: local}}`, has: "volumeName"},
		{want: Skipped, line: `persistentvolumes//local {metadata: {annotations: {pv.kubernetes.io/provisioned-by: rancher.io/local-path}}}`},
		{want: Skipped, line: `persistentvolumeclaims/team/thief {spec: {volumeName: share}}`},
		{want: Created, line: `helmcharts.helm.cattle.io/shop/default {spec: {chart: a, failurePolicy: reinstall}}`, has: "chart", lacks: "failurePolicy"},
		{want: Created, line: `helmchartconfigs.helm.cattle.io/shop/config {spec: {failurePolicy: reinstall}}`, lacks: "failurePolicy"},
		{want: Created, line: `helmcharts.helm.cattle.io/shop/chosen {spec: {failurePolicy: abort}}`, has: "abort"},
		{want: Skipped, line: `persistentvolumes//released {spec: {claimRef: {uid: gone}}}`},
		{want: Created, line: `persistentvolumes//share {spec: {claimRef: {name: data, uid: data}}}`, has: "claimRef", lacks: "uid"},
	}
	var all []objects.Object
	for _, c := range cases {
		all = append(all, parse(t, c.line).Object)
	}
	list, x := selectExported(all)
	got := map[objects.Ref]Outcome{}
	for _, it := range list {
		got[it.Ref] = cmp.Or(it.outcome, Created)
	}
	for i, c := range cases {
		text, err := json.Marshal(x.byRef[all[i].Ref].desired().Object)
		tooMuch := c.lacks != "" && strings.Contains(string(text), c.lacks)
		if err != nil || got[all[i].Ref] != c.want || tooMuch || !strings.Contains(string(text), c.has) {
			t.Errorf("%+v is %q as %s: %v", c, got[all[i].Ref], text, err)
		}
	}
}

func TestExportIsReadWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	const secret = `{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a", "uid": "1"}}`
	const list = `{"apiVersion": "v1", "kind": "List", "items": [` + secret + `]}`
	for text, want := range map[string]int{
		list: 1, list + list: 2, "---\n" + list + "\n---\n" + secret + "\n---\n": 2,
		"": 0, "hello": 0, list[:len(list)-2]: 0, list + list[:30]: 0, strings.Replace(secret, "uid", "namespace", 1): 0,
	} {
		if got, err := objects.ReadExport(strings.NewReader(text)); len(got) != want || (err != nil) != (want == 0) {
			t.Errorf("%q has %d objects, want %d: %v", text, len(got), want, err)
		}
	}
}
