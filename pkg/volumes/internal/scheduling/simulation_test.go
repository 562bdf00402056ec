package scheduling

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/kubernetes/scheme"
)

const (
	data     = `volumes: [{name: d, persistentVolumeClaim: {claimName: data}}], `
	files    = `volumes: [{name: d, persistentVolumeClaim: {claimName: files}}], `
	large    = `containers: [{name: c, resources: {requests: {memory: 600Mi}}}], `
	huge     = `containers: [{name: c, resources: {limits: {memory: 2Gi}}}], `
	hostPort = `containers: [{name: c, ports: [{containerPort: 80, hostPort: 80}]}], `
	spread   = `topologySpreadConstraints: [{maxSkew: 1, topologyKey: host, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: db}}, %s}], `
	owned    = `ownerReferences: [{uid: db, controller: true}]`
)

func affinity(kind, key string) string {
	return fmt.Sprintf(`affinity: {%s: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: %s, labelSelector: {matchLabels: {app: db}}}]}}, `, kind, key)
}

// pod returns a pod whose label is its name up to the first dash.
func pod(name, node, spec string, metadata ...string) string {
	app, _, _ := strings.Cut(name, "-")
	return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {namespace: shop, name: %s, labels: {app: %s}, %s}, spec: {nodeName: "%s", %s}}`,
		name, app, strings.Join(metadata, ", "), node, spec)
}

func app(kind, spec, ofPod string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: %s, metadata: {namespace: shop, name: db, uid: db}, spec: {template: {spec: {%s}}, %s}}`, kind, ofPod, spec)
}

func cronJob(name, ofPod string) string {
	return fmt.Sprintf(`{apiVersion: batch/v1, kind: CronJob, metadata: {namespace: shop, name: %s, uid: %[1]s}, spec: {jobTemplate: {spec: {template: {spec: {%s}}}}}}`, name, ofPod)
}

// sharedVolume returns a pod with a second claim, which only some nodes can mount.
func sharedVolume(nodes string) []string {
	return []string{
		pod("db", "a", `volumes: [{name: d, persistentVolumeClaim: {claimName: data}}, {name: s, persistentVolumeClaim: {claimName: nfs}}, {name: e, ephemeral: {}}]`),
		`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {namespace: shop, name: nfs, annotations: {pv.kubernetes.io/bind-completed: "yes"}}, spec: {volumeName: nfs}}`,
		`{apiVersion: v1, kind: PersistentVolume, metadata: {name: nfs}, spec: {nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: host, operator: In, values: [` + nodes + `]}]}]}}}}`,
	}
}

// apiWith returns an API with the nodes a, b and c in one zone, and with more objects.
func apiWith(t *testing.T, objects ...string) *fake.Clientset {
	for _, name := range []string{"a", "b", "c"} {
		objects = append(objects, fmt.Sprintf(`{apiVersion: v1, kind: Node, metadata: {name: %s, labels: {host: %[1]s, zone: z}},
  status: {allocatable: {pods: 10, memory: 1Gi}, conditions: [{type: Ready, status: "True"}]}}`, name))
	}
	api := fake.NewSimpleClientset()
	add(t, api, objects...)
	return api
}

func add(t *testing.T, api *fake.Clientset, objects ...string) {
	for _, text := range objects {
		object, _, err := scheme.Codecs.UniversalDeserializer().Decode([]byte("---\n"+text), nil, nil)
		if err == nil {
			err = api.Tracker().Add(object)
		}
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
	}
}

func clusterWith(t *testing.T, objects ...string) *Cluster {
	c, err := Read(t.Context(), apiWith(t, objects...))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestFiltersJudgePodsAsIfVolumeHadMoved(t *testing.T) {
	t.Parallel()
	const high = `{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1}`
	const terminating = `deletionTimestamp: "2027-01-01T00:00:00Z"`
	for name, c := range map[string]struct {
		want    string
		objects []string
	}{
		"no pod":                            {"", nil},
		"a pod without a controller":        {"", []string{pod("db", "a", data+large+affinity("podAffinity", "host"))}},
		"a node selector":                   {"selector", []string{pod("db", "a", data+"nodeSelector: {host: a}")}},
		"a node in the template":            {"node name", []string{pod("db", "a", data, owned), app("StatefulSet", "", data+"nodeName: a")}},
		"a host port in use":                {"free ports", []string{pod("db", "a", data+hostPort), pod("web", "b", hostPort)}},
		"no memory":                         {"Insufficient memory", []string{pod("db", "a", data+large), pod("web", "b", large)}},
		"memory after preemption":           {"", []string{pod("db", "a", data+large+"priority: 1"), pod("web", "b", large)}},
		"memory for one of two pods":        {"Insufficient memory", []string{pod("db", "a", data+large), pod("web", "a", data+large)}},
		"a second pod that never ran":       {"", []string{pod("db", "a", data+large), pod("web", "", data+large)}},
		"another replica":                   {"anti-affinity", []string{pod("db-0", "a", data+affinity("podAntiAffinity", "host")), pod("db-1", "b", "")}},
		"only its old pod in the zone":      {"", []string{pod("db", "a", data+affinity("podAntiAffinity", "zone"))}},
		"a pod in the zone repels it":       {"anti-affinity", []string{pod("db", "a", data), pod("web", "c", affinity("podAntiAffinity", "zone"))}},
		"spread with the dead node":         {"spread", []string{pod("db-0", "a", data+fmt.Sprintf(spread, "")), pod("db-1", "b", ""), pod("db-2", "c", "")}},
		"spread without it":                 {"", []string{pod("db-0", "a", data+fmt.Sprintf(spread, "nodeTaintsPolicy: Honor")), pod("db-1", "b", ""), pod("db-2", "c", "")}},
		"a shared volume":                   {"", sharedVolume("a, b")},
		"one that b cannot mount":           {"node affinity", sharedVolume("a, c")},
		"a template has its priority":       {"", []string{app("StatefulSet", "", data+large+"priorityClassName: high"), pod("web", "b", large), high}},
		"a device":                          {"could not check", []string{pod("db", "a", data+"resourceClaims: [{name: gpu}]")}},
		"a terminating pod":                 {"selector", []string{pod("db", "a", data+"nodeSelector: {host: a}", terminating)}},
		"a restart needs room once":         {"", []string{pod("db", "a", data+large, owned, terminating), app("StatefulSet", "", data+large)}},
		"a workload that is scaled to zero": {"Deployment db: Insufficient", []string{app("Deployment", "replicas: 0", data+huge)}},
		"the same beside a running pod":     {"", []string{app("Deployment", "replicas: 0", data+huge), pod("web", "a", data)}},
		"a CronJob between its runs":        {"CronJob dump", []string{pod("db", "a", data), cronJob("dump", data+"nodeName: a")}},
		"CronJobs that follow the pod":      {"", []string{pod("db", "a", data), cronJob("dump", data+large+affinity("podAffinity", "host")), cronJob("tidy", data+large)}},
	} {
		cluster := clusterWith(t, c.objects...)
		move := Move{"shop/data", "b"}
		for _, before := range [][]Move{nil, {move}} {
			got := cluster.Simulate(t.Context(), "a", before).Check(t.Context(), move)
			if got.Fits() != (c.want == "") || !strings.Contains(got.Cause, c.want) || got.Forbidden != (c.want == "selector") {
				t.Errorf("%s: got %+v, want %q", name, got, c.want)
			}
		}
	}
}

func TestClaimsOfOneNodeFailOverTogether(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ ofWeb, filesTo, want string }{
		"the first gets the memory":    {large, "b", "true false"},
		"each has its own standby":     {large, "c", "true true"},
		"the first follows the second": {affinity("podAffinity", "host"), "b", "true true"},
		"it cannot follow":             {affinity("podAffinity", "host"), "c", "false true"},
	} {
		moves := []Move{{"shop/files", c.filesTo}, {"shop/data", "b"}}
		s := clusterWith(t, pod("web", "a", files+c.ofWeb), pod("db", "a", data+large)).Simulate(t.Context(), "a", moves)
		if got := fmt.Sprint(s.Check(t.Context(), moves[0]).Fits(), s.Check(t.Context(), moves[1]).Fits()); got != c.want {
			t.Errorf("%s: got %+v, want %s", name, s.results, c.want)
		}
	}
}

func TestCacheFollowsTemplatesAlsoAfterStop(t *testing.T) {
	t.Parallel()
	api := apiWith(t)
	cache := Cache{Client: api}
	defer cache.Stop()
	if _, err := cache.Read(t.Context()); err != nil {
		t.Fatal(err)
	}
	cache.Stop()
	add(t, api, app("StatefulSet", "volumeClaimTemplates: [{metadata: {name: data}}, {metadata: {name: wal}}]", ""))
	c, err := cache.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	users := c.UsersOf("shop/wal-db-12")
	if len(users) != 1 || fmt.Sprint(ClaimsOf(&users[0].Pod.Spec)) != "[data-db-12 wal-db-12]" {
		t.Errorf("the users are %+v", users)
	}
	if users := append(c.UsersOf("shop/wal-db-old"), c.UsersOf("other/wal-db-0")...); len(users) > 0 {
		t.Errorf("other claims have the users %+v", users)
	}
}

func TestOrderedStatefulSetNeedsItsEarlierPods(t *testing.T) {
	t.Parallel()
	ready := func(node string) string {
		return strings.TrimSuffix(pod("db-0", node, files, owned), "}") + `, status: {conditions: [{type: Ready, status: "True"}]}}`
	}
	for name, c := range map[string]struct {
		fits          bool
		first, policy string
		others        []Move
	}{
		"the first stays on the lost node": {false, ready("a"), "OrderedReady", nil},
		"it moves, too":                    {true, ready("a"), "OrderedReady", []Move{{"shop/files", "c"}}},
		"it runs elsewhere":                {true, ready("c"), "OrderedReady", nil},
		"it is not ready":                  {false, pod("db-0", "c", files, owned), "OrderedReady", nil},
		"there is no order":                {true, ready("a"), "Parallel", nil},
	} {
		cluster := clusterWith(t, app("StatefulSet", "replicas: 2, podManagementPolicy: "+c.policy, ""), c.first, pod("db-1", "a", data, owned))
		moves := append([]Move{{"shop/data", "b"}}, c.others...)
		if got := cluster.Simulate(t.Context(), "a", moves).Check(t.Context(), moves[0]); got.Fits() != c.fits {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
