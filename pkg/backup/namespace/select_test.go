package namespace

import (
	"cmp"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

// parse returns the object in a line "RESOURCE[.GROUP]/[NAMESPACE]/NAME YAML". Its UID is its name.
func parse(t *testing.T, line string) *item {
	t.Helper()
	key, text, _ := strings.Cut(strings.TrimSpace(line), " ")
	parts := strings.Split(key, "/")
	o := objects.Object{Ref: objects.Ref{Namespace: parts[1], Name: parts[2]}, Unstructured: &unstructured.Unstructured{}}
	o.Resource, o.Group, _ = strings.Cut(parts[0], ".")
	if err := yaml.Unmarshal([]byte(cmp.Or(text, "{}")), &o.Object); err != nil {
		t.Fatal(err)
	}
	o.SetUID(types.UID(o.Name))
	return &item{Object: o}
}

func selected(t *testing.T, lines string) (string, error) {
	t.Helper()
	var all []objects.Object
	for line := range strings.Lines(lines) {
		if it := parse(t, line); mayNeed("shop", it.Ref) {
			all = append(all, it.Object)
		}
	}
	list, _, err := selectItems("shop", all)
	var names []string
	for _, it := range list {
		if it.mention != "" {
			it.Name = "(" + it.Name + ")"
		}
		names = append(names, it.Name)
	}
	return strings.Join(names, " "), err
}

func TestSelection(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, objects, want string }{
		{"order", `resourcequotas/shop/quota
			helmcharts.helm.cattle.io/shop/chart
			deployments/shop/web
			replicasets/shop/web-1
			dbs.example.test/shop/db
			limitranges/shop/limits
			persistentvolumeclaims/shop/data
			secrets/shop/word
			customresourcedefinitions.apiextensions.k8s.io//dbs.example.test`, "dbs.example.test word data limits db web-1 web quota chart"},
		{"derived objects", `events/shop/a
			leases/shop/b
			addons.kelp.io/shop/c
			secrets/shopping/d
			configmaps/shop/kube-root-ca.crt
			services/shop/web {spec: {selector: {a: b}}}
			endpoints/shop/web
			endpoints/shop/manual
			endpointslices/shop/e {metadata: {labels: {endpointslice.kubernetes.io/managed-by: endpointslicemirroring-controller.k8s.io}}}
			endpointslices/shop/own
			persistentvolumeclaims/shop/f {metadata: {ownerReferences: [{kind: Pod, controller: true}]}}
			pods/shop/g {metadata: {ownerReferences: [{kind: ReplicaSet, controller: true}]}}
			jobs/shop/h {metadata: {ownerReferences: [{kind: CronJob, controller: true}]}}
			pods/shop/bare`, "web manual own bare"},
		{"ended objects", `pods/shop/a {status: {phase: Succeeded}}
			secrets/shop/b {metadata: {deletionTimestamp: "2026-01-01T00:00:00Z"}}
			persistentvolumeclaims/shop/used {metadata: {deletionTimestamp: "2026-01-01T00:00:00Z"}}
			jobs/shop/c {spec: {ttlSecondsAfterFinished: 0}, status: {conditions: [{type: Complete, status: "True"}]}}
			jobs/shop/d {status: {conditions: [{type: SuccessCriteriaMet, status: "True"}]}}
			jobs/shop/done {status: {conditions: [{type: Failed, status: "True"}]}}`, "used done"},
		{"needs", `statefulsets/shop/db {spec: {volumeClaimTemplates: [{spec: {storageClassName: fast}}]}}
			storageclasses//fast
			storageclasses//slow
			clusterroles//reader
			clusterrolebindings//chart {metadata: {annotations: {meta.helm.sh/release-namespace: shop}}, roleRef: {kind: ClusterRole, name: reader}}`, "fast chart reader db"},
		{"only named", `clusterrolebindings//admin {subjects: [{namespace: shop}]}
			clusterrolebindings//other {subjects: [{namespace: other}]}
			secrets/shop/word {metadata: {ownerReferences: [{uid: tenant}]}}
			tenants.example.test//tenant
			helmcharts.helm.cattle.io/kube-system/chart {spec: {targetNamespace: shop}}`, "word (admin) (tenant) (chart)"},
	} {
		if got, err := selected(t, c.objects+"\nnamespaces//shop"); got != "shop "+c.want {
			t.Errorf("%s: got %q, %v; want shop and %q", c.name, got, err, c.want)
		}
	}
}

func TestSnapshotOfATerminatingNamespaceIsRejected(t *testing.T) {
	t.Parallel()
	if got, err := selected(t, `namespaces//shop {metadata: {deletionTimestamp: "2026-01-01T00:00:00Z"}}`); err == nil {
		t.Errorf("selected %q", got)
	}
}
