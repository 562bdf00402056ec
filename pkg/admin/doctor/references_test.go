package doctor

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// readKeys adds the Secret db with the key password. All other Secrets and ConfigMaps do not exist.
func readKeys(e *observe.Evidence) {
	e.Cluster.Keys = map[objects.Name]objects.Keys{}
	for _, name := range references.Keyed(&e.Cluster) {
		e.Cluster.Keys[name] = objects.Keys{}
	}
	e.Cluster.Keys[objects.Name{Kind: objects.Secret, Namespace: "shop", Name: "db"}] = objects.Keys{Exists: true, Names: []string{"password"}}
}

// onlyFinding returns the finding that is not good, as its level and its line.
func onlyFinding(t *testing.T, e observe.Evidence) (found string) {
	t.Helper()
	for _, f := range withEffects(Diagnose(e)) {
		if f.Level == issue.Good {
			continue
		}
		if found != "" {
			t.Errorf("there is also: %s", found)
		}
		found = string(f.Level) + " " + f.Line()
	}
	return found
}

func TestBrokenReferencesOfRunningPod(t *testing.T) {
	t.Parallel()
	const (
		warning = "warning Deployment shop/web will not start again: "
		note    = "note Deployment shop/web has a broken reference that is optional or not in use: "
		mounted = "containers: [{volumeMounts: [{name: v}]}], "
	)
	for spec, want := range map[string]string{
		"containers: [{env: [{valueFrom: {secretKeyRef: {name: db, key: password}}}]}]":                 "",
		"containers: [{env: [{valueFrom: {secretKeyRef: {name: db, key: pasword}}}]}]":                  warning + "Secret db has no key pasword",
		"containers: [{env: [{valueFrom: {secretKeyRef: {name: db, key: user, optional: true}}}]}]":     note + "Secret db has no key user",
		"containers: [{env: [{valueFrom: {configMapKeyRef: {name: db, key: a}}}]}]":                     warning + "ConfigMap db does not exist",
		"initContainers: [{envFrom: [{secretRef: {name: gone}}, {secretRef: {name: db}}]}]":             warning + "Secret gone does not exist",
		mounted + "volumes: [{name: v, configMap: {name: gone, items: [{key: a}, {key: b}]}}]":          warning + "ConfigMap gone does not exist",
		mounted + "volumes: [{name: v, secret: {secretName: db, items: [{key: tls.crt}]}}]":             warning + "Secret db has no key tls.crt",
		mounted + "volumes: [{name: v, projected: {sources: [{secret: {name: gone}}]}}]":                warning + "Secret gone does not exist",
		mounted + "volumes: [{name: v, projected: {sources: [{configMap: {name: kube-root-ca.crt}}]}}]": "",
		mounted + "volumes: [{name: unused, secret: {secretName: gone}}]":                               note + "Secret gone does not exist",
		"restartPolicy: Never, containers: [{envFrom: [{secretRef: {name: gone}}]}]":                    "",
	} {
		e := healthy()
		a := addApplication(&e, "web", 2)
		for i := range 2 {
			a.pod(i).Spec = decoded[corev1.PodSpec](t, "{nodeName: main, "+spec+"}")
		}
		if got := onlyFinding(t, e); got != "" {
			t.Errorf("%s: without evidence, got %s", spec, got)
		}
		readKeys(&e)
		if got := onlyFinding(t, e); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", spec, got, want)
		}
	}
}

func TestBrokenReferenceOfCronJobIsFoundBeforeItsRun(t *testing.T) {
	t.Parallel()
	for suspended, want := range map[bool]string{
		false: "warning CronJob shop/dump will fail at its next run: PersistentVolumeClaim dumps does not exist",
		true:  "note CronJob shop/dump has a broken reference that is optional or not in use: PersistentVolumeClaim dumps does not exist",
	} {
		e := healthy()
		cron := addCronJob(&e, time.Hour, time.Minute)
		cron.Spec = decoded[batchv1.CronJobSpec](t, "{jobTemplate: {spec: {template: {spec: {volumes: [{persistentVolumeClaim: {claimName: dumps}}]}}}}}")
		cron.Spec.Suspend = &suspended
		if got := onlyFinding(t, e); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestMissingSecretDoesNotHideAnotherCause(t *testing.T) {
	t.Parallel()
	e := healthy()
	p := pendingPod("web", "0/1 nodes are available: 1 Insufficient cpu.")
	p.CreationTimestamp = ago(time.Hour)
	p.Spec.Containers = decoded[[]corev1.Container](t, "[{envFrom: [{secretRef: {name: gone}}]}]")
	e.Cluster.Pods = []corev1.Pod{p}
	readKeys(&e)
	if text := printed(t, Diagnose(e)); !inOrder(text, []string{"problem", "insufficient cpu", "warning", "Secret gone does not exist"}) {
		t.Errorf("got:\n%s", text)
	}
}

// addPendingApp adds a pod that waits for a claim, and a claim with the name of the pod in a missing class.
func addPendingApp(e *observe.Evidence, name, claim string) {
	p := pendingPod(name, "0/1 nodes are available: pod has unbound immediate PersistentVolumeClaims.")
	p.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim}}}}
	c := corev1.PersistentVolumeClaim{ObjectMeta: p.ObjectMeta, Spec: corev1.PersistentVolumeClaimSpec{StorageClassName: new("replicated")}}
	c.CreationTimestamp = ago(time.Hour)
	c.Status.Phase = corev1.ClaimPending
	e.Cluster.Pods = append(e.Cluster.Pods, p)
	e.Cluster.Claims = append(e.Cluster.Claims, c)
}

func TestOneCauseIsOneFinding(t *testing.T) {
	t.Parallel()
	e := healthy()
	for i := range 20 {
		addPendingApp(&e, fmt.Sprint("app", i), fmt.Sprint("app", i))
	}
	addPendingApp(&e, "last", "misspelled")
	r := Diagnose(e)
	want := []string{"and 20 more like this", `StorageClass "replicated" does not exist`, "PersistentVolumeClaim misspelled does not exist", "2 problems"}
	if text := printed(t, r); !inOrder(strings.Join(strings.Fields(text), " "), want) {
		t.Errorf("got:\n%s", text)
	}
	encoded, err := json.Marshal(r)
	if err != nil || !inOrder(string(encoded), []string{`"affected":["Pod shop/app0"`, `"Pod shop/app19","PersistentVolumeClaim shop/last"]`}) {
		t.Errorf("JSON does not name all that the cause affects: %s, %v", encoded, err)
	}
}

func TestNoCauseIsCutOff(t *testing.T) {
	t.Parallel()
	e := healthy()
	for i := range 100 {
		addPendingApp(&e, fmt.Sprint("app", i), fmt.Sprint("misspelled", i))
	}
	e.Cluster.Claims = nil
	if got := Diagnose(e).Summary(); got != "100 problems" {
		t.Errorf("got %s", got)
	}
}

func TestAlertsWithOneCauseHaveOneRoot(t *testing.T) {
	t.Parallel()
	e := healthy()
	addPendingApp(&e, "one", "one")
	addPendingApp(&e, "two", "two")
	addApplication(&e, "web", 1).crash(0)
	addApplication(&e, "api", 1).crash(0)
	roots := surveyOf(e).Roots
	workload := func(id string) string { return roots[string(issue.WorkloadDown)+" "+id] }
	site := func(id string) string { return roots[string(issue.SiteDown)+" "+id] }
	if workload("Pod/shop/one") == "" || workload("Pod/shop/one") != workload("Pod/shop/two") {
		t.Errorf("the missing class has several roots: %q", roots)
	}
	if workload("Deployment/shop/web") == workload("Deployment/shop/api") || site("Ingress/shop/web") == site("Ingress/shop/api") {
		t.Errorf("two crashes have one root: %q", roots)
	}
}

func TestReferencesOfRoutes(t *testing.T) {
	t.Parallel()
	for want, to := range map[string]routing.Reference{
		"Service shop/gone does not exist":             {Kind: "Service", Namespace: "shop", Name: "gone"},
		"Service shop/web has no port https":           {Kind: "Service", Namespace: "shop", Name: "web", Port: "https"},
		"Middleware auth@kubernetescrd does not exist": {Kind: "Middleware", Name: "auth@kubernetescrd"},
		"Gateway edge/public does not exist":           {Kind: "Gateway", Namespace: "edge", Name: "public"},
		`GatewayClass "cilium" does not exist`:         {Kind: "GatewayClass", Name: "cilium"},
		`IngressClass "internal" does not exist`:       {Kind: "IngressClass", Name: "internal"},
		"in the words of the gateway":                  {Kind: "Service", Namespace: "shop", Name: "web"}, // just created
	} {
		e := healthy()
		addApplication(&e, "web", 1)
		to.Problem = "in the words of the gateway"
		for _, kind := range []string{"IngressRoute", "HTTPRoute"} {
			p := objects.RouteProblem{Kind: kind, Namespace: "shop", Name: "blog", Failing: true, Problems: []string{to.Problem}}
			p.Unresolved = []routing.Reference{to}
			e.Cluster.Routes = append(e.Cluster.Routes, p)
		}
		if got := onlyFinding(t, e); !strings.Contains(got, "and 1 more like this: "+want) {
			t.Errorf("got %q, want %q", got, want)
		}
		e.Cluster.Routes[0].Problems = append(e.Cluster.Routes[0].Problems, "another mistake")
		if text := printed(t, Diagnose(e)); !strings.Contains(text, "another mistake") {
			t.Errorf("%s hides another cause:\n%s", want, text)
		}
	}
}

func TestAlertNamesSiteWithTwoBrokenReferencesOnce(t *testing.T) {
	t.Parallel()
	e := healthy()
	p := objects.RouteProblem{Kind: "Ingress", Namespace: "shop", Name: "blog", Failing: true}
	for _, name := range []string{"api", "www"} {
		p.Problems = append(p.Problems, name)
		p.Unresolved = append(p.Unresolved, routing.Reference{Kind: "Service", Namespace: "shop", Name: name, Problem: name})
	}
	e.Cluster.Routes = append(e.Cluster.Routes, p)
	got := surveyOf(e).Problems[0].Cause
	if strings.Count(got, "shop/blog") != 1 || !inOrder(got, []string{"shop/api does not exist", "shop/www does not exist"}) {
		t.Errorf("got %q", got)
	}
}

func TestReferencesOfWebhooks(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*objects.Cluster){
		"": func(*objects.Cluster) {},
		"problem webhook w blocks writes of pods: Service guard/guard does not exist":   func(c *objects.Cluster) { c.Services = nil },
		"problem webhook w blocks writes of pods: Service guard/guard has no port 8443": func(c *objects.Cluster) { c.Webhooks[0].Service.Port = new(int32(8443)) },
		"note webhook w does not work, so the API server accepts writes without it": func(c *objects.Cluster) {
			c.Services = nil
			c.Webhooks[0].Optional = true
		},
	} {
		e := healthy()
		setWebhooks(&e, webhook("w", 1, "pods"))
		change(&e.Cluster)
		if got := onlyFinding(t, e); !strings.HasPrefix(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
