package namespace

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

func TestNewObjectsLackWhatTheClusterAssigned(t *testing.T) {
	t.Parallel()
	const chosen = `metadata: {managedFields: [{manager: helm, fieldsV1: {"f:spec": {"f:clusterIP": {}, "f:nodeName": {}}}}]}`
	for _, c := range [][2]string{
		{`services/shop/a {spec: {clusterIP: 10.43.0.5, clusterIPs: [10.43.0.5, "fd00::5"], ipFamilies: [IPv4, IPv6]}, status: {a: b}}`, `{spec: {ipFamilies: [IPv4, IPv6]}}`},
		{`services/shop/a {spec: {clusterIP: None, clusterIPs: [None]}}`, `{spec: {clusterIP: None}}`},
		{`services/shop/a {` + chosen + `, spec: {clusterIP: 10.43.0.5}}`, `{spec: {clusterIP: 10.43.0.5}}`},
		{`services/shop/a {` + chosen + `, spec: {clusterIP: 10.43.0.9, healthCheckNodePort: 30001}}`, `{spec: {}}`},
		{`services/shop/a {spec: {ports: [{nodePort: 30000}, {nodePort: 30001}]}}`, `{spec: {ports: [{nodePort: 30000}, {}]}}`},
		{`pods/shop/a {spec: {nodeName: one, priority: 3, ephemeralContainers: []}}`, `{spec: {}}`},
		{`pods/shop/a {` + chosen + `, spec: {nodeName: one}}`, `{spec: {nodeName: one}}`},
		{`jobs/shop/a {spec: {selector: {}}, status: {conditions: [{type: Failed, status: "True"}]}}`, `{spec: {suspend: true}}`},
		{`jobs/shop/a {spec: {selector: {}, manualSelector: true}}`, `{spec: {selector: {}, manualSelector: true}}`},
		{`priorityclasses//a {value: 1, globalDefault: true}`, `{value: 1}`},
		{`services.example.test/shop/a {spec: {clusterIP: a}}`, `{spec: {clusterIP: a}}`},
		{`dbs.example.test/shop/a {metadata: {generation: 7}, status: {observedGeneration: 7, conditions: [{observedGeneration: 6}]}}`, `{status: {observedGeneration: 1, conditions: [{observedGeneration: 0}]}}`},
	} {
		it, want := parse(t, c[0]), parse(t, "// "+c[1])
		want.saved()["metadata"] = map[string]any{}
		index{}.decideMissing(it, surroundings{allocated: map[any]string{int64(30001): "a/b", "10.43.0.9": "a/b"}})
		if paths := differences("", it.desired().Object, want.saved()); len(paths) > 0 {
			t.Errorf("%s differs from %s in %v", c[0], c[1], paths)
		}
	}
}

func TestExistingObjects(t *testing.T) {
	t.Parallel()
	const database = `dbs.example.test/shop/a {status: {a: b}}`
	for _, c := range []struct {
		saved, live string
		want        Outcome
		lacksStatus bool
	}{
		{`secrets/shop/a {data: {a: hidden}}`, `{data: {a: hidden}, metadata: {annotations: {a: b}}}`, Unchanged, false},
		{`secrets/shop/a {data: {a: hidden}}`, `{data: {a: hidden, b: hidden}}`, Conflict, false},
		{`secrets/shop/a`, `{metadata: {labels: {a: b}}}`, Conflict, false},
		{`priorityclasses//a {value: 1}`, `{value: 2}`, Unchanged, false},
		{database, `{}`, Unchanged, false},
		{database, `{metadata: {managedFields: [{manager: kelp-restore}]}}`, Created, true},
		{database, `{metadata: {managedFields: [{manager: kelp-restore}, {manager: operator, subresource: status}]}}`, Created, false},
	} {
		it := parse(t, c.saved)
		it.found(parse(t, "//new "+c.live).Unstructured)
		if it.outcome != c.want || it.lacksStatus != c.lacksStatus || strings.Contains(strings.Join(it.notes, ""), "hidden") {
			t.Errorf("%+v: %s, lacks status: %t, %q", c, it.outcome, it.lacksStatus, it.notes)
		}
	}
}

func TestHistoriesAreNotMixed(t *testing.T) {
	t.Parallel()
	x := index{byUID: map[types.UID]*item{"exists": {uid: "new"}, "missing": {}}}
	for line, want := range map[string]Outcome{
		`secrets/shop/a {metadata: {labels: {owner: helm, name: again}}}`:                      Conflict,
		`secrets/shop/a {metadata: {labels: {owner: helm, name: other}}}`:                      "",
		`secrets/shop/a {type: kubernetes.io/service-account-token}`:                           Skipped,
		`replicasets/shop/a {metadata: {ownerReferences: [{uid: exists, controller: true}]}}`:  Skipped,
		`replicasets/shop/a {metadata: {ownerReferences: [{uid: missing, controller: true}]}}`: "",
	} {
		it := parse(t, line)
		if x.decideMissing(it, surroundings{releases: map[string]bool{"again": true}}); it.outcome != want {
			t.Errorf("%s: %q, want %q", line, it.outcome, want)
		}
	}
}

func TestOwnersGetTheirNewUIDs(t *testing.T) {
	t.Parallel()
	owner := parse(t, "dbs.example.test/shop/old")
	x := index{byUID: map[types.UID]*item{"old": owner}}
	it := parse(t, `secrets/shop/a {metadata: {ownerReferences: [{uid: old}, {uid: gone}], managedFields: [{manager: a, fieldsV1: {'k:{"uid":"old"}': {}}}]}}`)
	if owners, complete := x.ownersOf(it); len(owners) > 0 || complete {
		t.Errorf("before the owner exists: %v, complete: %t", owners, complete)
	}
	owner.uid = "new"
	if owners, complete := x.ownersOf(it); len(owners) != 1 || owners[0].UID != "new" || !complete {
		t.Errorf("afterwards: %v, complete: %t", owners, complete)
	}
	if fields := string(x.managersOf(it, nil)[0].FieldsV1.GetRawBytes()); !strings.Contains(fields, "new") {
		t.Errorf("the manager owns %s", fields)
	}
}

func TestOnlyVolumesThatKeepTheirDataAreUsedAgain(t *testing.T) {
	t.Parallel()
	const retain, old = "persistentVolumeReclaimPolicy: Retain, ", "claimRef: {namespace: shop, name: data, uid: old}"
	claim := parse(t, "persistentvolumeclaims/shop/data")
	claim.uid = "new"
	for text, want := range map[string][2]volumeAction{ // if it exists, and if it was deleted
		`spec: {` + retain + old + `}`:                                   {rebind, recreate},
		`spec: {` + retain + `claimRef: {namespace: other, name: data}}`: {fail, recreate},
		`spec: {claimRef: {namespace: shop, name: data, uid: new}}`:      {nothing, fail},
		`spec: {` + old + `}`:                                            {fail, fail},
		`{spec: {` + old + `}, status: {phase: Failed}}`:                 {rebind, recreate},
		`spec: {persistentVolumeReclaimPolicy: Recycle}`:                 {fail, fail},
	} {
		var pv corev1.PersistentVolume
		if err := yaml.Unmarshal([]byte(text), &pv); err != nil {
			t.Fatal(err)
		}
		existing, _ := decideExisting(claim, &pv)
		if got := [2]volumeAction{existing, decideDeleted(&pv, planning.ErrNoData)}; got != want {
			t.Errorf("%s: %v, want %v", text, got, want)
		}
	}
}
