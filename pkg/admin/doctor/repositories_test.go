package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// checkPrinted fails the test unless the doctor prints the parts in this order. It returns the text in one line.
func checkPrinted(t *testing.T, e observe.Evidence, parts ...string) string {
	t.Helper()
	text := strings.Join(strings.Fields(printed(t, Diagnose(e))), " ")
	if !inOrder(text, parts) {
		t.Errorf("want %q, got:\n%s", parts, text)
	}
	return text
}

// withClaimThatWaitsForNode returns a cluster with a pod that no node accepts, and whose claim waits for it.
func withClaimThatWaitsForNode() observe.Evidence {
	e := healthy()
	e.Cluster.Classes = []storagev1.StorageClass{{
		ObjectMeta:        metav1.ObjectMeta{Name: "replicated"},
		VolumeBindingMode: new(storagev1.VolumeBindingWaitForFirstConsumer),
	}}
	addPendingApp(&e, "db", "db")
	e.Cluster.Pods[len(e.Cluster.Pods)-1].Status.Conditions = []corev1.PodCondition{{
		Type:    corev1.PodScheduled,
		Status:  corev1.ConditionFalse,
		Reason:  corev1.PodReasonUnschedulable,
		Message: "0/1 nodes are available: 1 Insufficient cpu.",
	}}
	return e
}

func TestClaimOfUnschedulablePodIsItsEffect(t *testing.T) {
	t.Parallel()
	e := withClaimThatWaitsForNode()
	checkPrinted(t, e, "pod shop/db is Pending", "insufficient cpu", "effects: PersistentVolumeClaim shop/db is not bound", "1 problem")

	e.Cluster.Classes[0].VolumeBindingMode = new(storagev1.VolumeBindingImmediate)
	if found := issue.Group(sites.CheckServed(e)); len(found) > 0 {
		t.Errorf("the pod waits for this claim, and not the claim for the pod: %+v", found)
	}
}

func TestPendingClaimWithoutPodGetsNote(t *testing.T) {
	t.Parallel()
	e := withClaimThatWaitsForNode()
	e.Cluster.Pods = nil
	checkPrinted(t, e, "note volumes PersistentVolumeClaim shop/db has no volume yet", "no pod uses it")

	e.Cluster.Errs = map[string]string{"pods": "timeout"}
	if found := issue.Group(sites.CheckServed(e)); len(found) > 0 {
		t.Errorf("the pods are unknown, but got %+v", found)
	}
}

func TestReservedVolumeThatCannotSatisfyItsClaim(t *testing.T) {
	t.Parallel()
	for spec, want := range map[string]string{
		"capacity: {storage: 1Gi}, accessModes: [ReadWriteMany], claimRef: {namespace: shop, name: db}": "capacity of 1Gi, but the claim requests 5Gi",
		"capacity: {storage: 5Gi}, accessModes: [ReadWriteOnce], claimRef: {namespace: shop, name: db}": "lacks the access mode ReadWriteMany",
		"capacity: {storage: 5Gi}, accessModes: [ReadWriteMany], claimRef: {namespace: shop, name: db}": "",
		"capacity: {storage: 1Gi}, accessModes: [ReadWriteMany], claimRef: {namespace: blog, name: db}": "",
	} {
		e := healthy()
		claim := decoded[corev1.PersistentVolumeClaim](t,
			"{spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 5Gi}}}, status: {phase: Bound}}")
		claim.ObjectMeta = inShop("db")
		e.Cluster.Claims = []corev1.PersistentVolumeClaim{claim}
		volume := decoded[corev1.PersistentVolume](t, "{metadata: {name: usb}, spec: {"+spec+"}, status: {phase: Available}}")
		e.Cluster.Volumes = []corev1.PersistentVolume{volume}
		found := issue.Group(sites.CheckServed(e))
		if (len(found) == 0) != (want == "") || !strings.Contains(fmt.Sprint(found), want) {
			t.Errorf("%s: want %q, got %+v", spec, want, found)
		}
	}
}

// addFailedManifest adds a manifest with errors, each of which begins with the object.
func addFailedManifest(e *observe.Evidence, errors ...string) {
	manifest := apis.Addon{ObjectMeta: inShop("apps")}
	manifest.Spec.File = "apps.yaml"
	manifest.Status.State = apis.AddonFailed
	manifest.Status.Objects = []apis.AddonObject{{Kind: "Namespace", Name: "shop"}}
	var lines []string
	for i, text := range errors {
		lines = append(lines, fmt.Sprintf("apps.yaml: document %d, line %d: %s", i+1, 10*i+1, text))
	}
	manifest.Status.Message = strings.Join(lines, "\n")
	e.Cluster.Addons = append(e.Cluster.Addons, manifest)
}

func ofUnknownKind(kind, name string) string {
	return fmt.Sprintf(`%s.vault.test %s: no matches for kind %q in version "vault.test/v1"`, kind, name, kind)
}

func TestUnknownKindsDoNotHideMistakeInManifest(t *testing.T) {
	t.Parallel()
	e := healthy()
	addFailedManifest(&e, ofUnknownKind("LockedSecret", "shop/a"), "Deployment.apps shop/web: .spec.replica: field not declared in schema",
		ofUnknownKind("LockedSecret", "shop/b"), ofUnknownKind("Vault", "main"))
	e.Cluster.Addons[len(e.Cluster.Addons)-1].Status.Message += "\nand 7 more"
	text := checkPrinted(t, e, "apps.yaml was not applied completely", "LockedSecret in vault.test/v1: shop/a, shop/b", "Vault in vault.test/v1: main",
		"and 7 more errors", "cause: apps.yaml: document 2, line 11: Deployment.apps shop/web: .spec.replica", "no kind LockedSecret", "no kind Vault", "install the add-ons")
	if strings.Contains(text, "no matches") {
		t.Errorf("the errors about unknown kinds are repeated: %s", text)
	}
}

func TestNoAddonIsAdvisedForKindsThatNoneProvides(t *testing.T) {
	t.Parallel()
	for rejection, want := range map[string]string{
		`CronJob.batch shop/a: no matches for kind "CronJob" in version "batch/v1beta1"`: "correct the kind or the apiVersion of CronJob",
		`Configmap shop/a: no matches for kind "Configmap" in version "v1"`:              "correct the kind or the apiVersion of Configmap",
	} {
		e := healthy()
		addFailedManifest(&e, rejection)
		if text := checkPrinted(t, e, want); strings.Contains(text, "add-on") {
			t.Errorf("got %s", text)
		}
	}
}

func TestMissingObjectLeadsToManifestThatShouldCreateIt(t *testing.T) {
	t.Parallel()
	const create = "create the Secret, or correct its name"
	for rejection, want := range map[string]string{
		"Secret shop/db: data: illegal base64":   "correct Secret shop/db in apps.yaml",
		ofUnknownKind("LockedSecret", "shop/a"):  "if an object of the kind LockedSecret should create it: install the add-on that provides vault.test/v1",
		ofUnknownKind("Bundle", "db"):            "if an object of the kind Bundle should create it",
		ofUnknownKind("LockedSecret", "blog/db"): create,
		ofUnknownKind("Monitor", "shop/a"):       create,
		"Service shop/db: spec.ports: required":  create,
	} {
		e := healthy()
		addFailedManifest(&e, rejection)
		secret := objects.Name{Kind: objects.Secret, Namespace: "shop", Name: "db"}
		e.Cluster.Keys = map[objects.Name]objects.Keys{secret: {}}
		breaks := references.Follow(&e.Cluster, []references.Link{{To: secret}})
		if len(breaks) != 1 || !strings.HasPrefix(breaks[0].Advice[0], want) {
			t.Errorf("%s: want %q, got %+v", rejection, want, breaks)
		}
		if strings.Contains(fmt.Sprint(breaks), "shop/a") {
			t.Errorf("nothing shows that this object is the source of the Secret: %+v", breaks)
		}
	}
}

func TestServiceWithoutPodsLeadsToRejectedWorkload(t *testing.T) {
	t.Parallel()
	e := healthy()
	addSite(&e).Endpoints = nil
	e.Cluster.Pods = e.Cluster.Pods[1:]
	addFailedManifest(&e, "Deployment.apps blog/web: invalid", "Deployment.apps shop/web: invalid")
	text := checkPrinted(t, e, "matches no pod", "correct Deployment shop/web in apps.yaml")
	if strings.Contains(text, "correct Deployment blog/web") {
		t.Errorf("a Service cannot select the pods of another namespace: %s", text)
	}
}

func TestGatewayWithoutControllerIsOneFindingWithItsRoutes(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Config.Components.Disable = []string{"gateway"}
	for _, kind := range []string{"Gateway", "HTTPRoute"} {
		e.Cluster.Routes = append(e.Cluster.Routes, objects.RouteProblem{
			Kind: kind, Namespace: "shop", Name: "web", Failing: true, Problems: []string{kind},
			Unresolved: []routing.Reference{{Kind: objects.GatewayController, Name: "envoy", Problem: kind}},
		})
	}
	checkOneFinding(t, e, "problem Gateway shop/web", `no controller serves the GatewayClass "envoy"`, "also HTTPRoute shop/web",
		"remove gateway from components.disable", "gatewayClassName: kelp")
}

func TestIngressRouteWithoutControllerIsFailingSite(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Config.Components.Disable = []string{"gateway"}
	route := decoded[unstructured.Unstructured](t, "{kind: IngressRoute, metadata: {namespace: shop, name: web}}")
	e.Cluster.OtherSites = []unstructured.Unstructured{route}
	list := sitesOf(e)
	if len(list) != 1 || list[0].State != issue.Failing || !strings.Contains(fmt.Sprint(surveyOf(e).Problems), "Traefik is not installed") {
		t.Errorf("got %+v", list)
	}
	route.SetCreationTimestamp(ago(time.Second))
	if list := sitesOf(e); len(list) > 0 {
		t.Errorf("Traefik may follow in a moment, but got %+v", list)
	}
}

func TestServiceWithoutAddressGetsTheSettingsThatServeIt(t *testing.T) {
	t.Parallel()
	e := healthy()
	s := corev1.Service{ObjectMeta: inShop("dns")}
	s.Status.Conditions = []metav1.Condition{{Type: corev1.LoadBalancerPortsError, Status: metav1.ConditionTrue, Message: "port 80/TCP is used"}}
	e.Cluster.LoadBalancers = []corev1.Service{s}
	checkOneFinding(t, e, "port 80/TCP is used", "add a free address to network.loadBalancerAddresses")

	s.Status.Conditions[0].Message = "port 6443/TCP is used by kelp (API server)"
	if found := fmt.Sprint(issue.Group(sites.CheckServed(e))); strings.Contains(found, "free address") {
		t.Errorf("no address has that port: %s", found)
	}

	e.Config.Components.Disable = []string{"servicelb"}
	e.Cluster.LoadBalancers[0].Spec = corev1.ServiceSpec{LoadBalancerClass: new("lan"), LoadBalancerIP: "10.0.0.80"}
	checkOneFinding(t, e, "loadBalancerClass lan", "remove servicelb from components.disable", "10.0.0.80 only if network.loadBalancerAddresses")
}

func TestFailedRequestsNameBackendOutsideTheCluster(t *testing.T) {
	t.Parallel()
	for _, outcomes := range []routing.Outcomes{{}, {Requests: 20, Failed: 20, Status: 502}} {
		e := healthy()
		addSite(&e).Endpoints = []objects.Endpoint{{IP: "192.0.2.7", Port: 8006, Ready: true}}
		e.Traffic.Errors = routing.RecentErrors{"Ingress/shop/web": {routing.BackendRefused: 2}}
		e.Traffic.Outcomes = routing.RecentOutcomes{"Ingress/shop/web": outcomes}
		checkOneFinding(t, e, "backend-refused", "forwards to 192.0.2.7:8006", "get endpointslices")
	}
}
