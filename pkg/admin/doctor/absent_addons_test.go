package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/admin/checks/addons"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
)

// checkOneFinding fails the test unless exactly one finding needs attention, and contains the parts in this order.
func checkOneFinding(t *testing.T, e observe.Evidence, parts ...string) {
	t.Helper()
	var lines []string
	for _, f := range withEffects(Diagnose(e)) {
		if f.NeedsAttention() {
			lines = append(lines, fmt.Sprint(f.Level, " ", f.Line(), f.Details, f.Next))
		}
	}
	if len(lines) != 1 || !inOrder(lines[0], parts) {
		t.Errorf("want one finding with %q, got:\n%s", parts, strings.Join(lines, "\n"))
	}
}

// withIngressForCertManager returns a cluster with a site that works, and whose Ingress names an issuer.
func withIngressForCertManager() observe.Evidence {
	e := healthy()
	addSite(&e)
	in := networkingv1.Ingress{ObjectMeta: inShop("web")}
	in.Annotations = map[string]string{"cert-manager.io/cluster-issuer": "public"}
	in.Status.LoadBalancer.Ingress = []networkingv1.IngressLoadBalancerIngress{{IP: "10.0.0.1"}}
	e.Cluster.Ingresses = []networkingv1.Ingress{in}
	return e
}

func TestAllThatWaitsForCertManagerIsOneFinding(t *testing.T) {
	t.Parallel()
	e := withIngressForCertManager()
	const gateway = "{kind: Gateway, metadata: {namespace: shop, name: edge, annotations: {cert-manager.io/issuer: own}}}"
	e.Cluster.OtherSites = []unstructured.Unstructured{decoded[unstructured.Unstructured](t, gateway)}
	checkOneFinding(t, e, "warning Ingress shop/web waits", "cert-manager is not installed", "also Gateway shop/edge",
		"install cert-manager", "gateway.acme.email")
	if s := sitesOf(e)[0]; s.State != issue.Degraded || !strings.Contains(fmt.Sprint(s.Problems), "cert-manager") {
		t.Errorf("the site is %s, with the problems %q", s.State, s.Problems)
	}
	e.Config.Components.Disable = []string{"gateway"}
	checkOneFinding(t, e, "component gateway is disabled", "remove gateway from components.disable", "install cert-manager")
}

func TestCertManagerIsNotBlamedWithoutEvidence(t *testing.T) {
	t.Parallel()
	deploy := func(template string) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			e.Cluster.Deployments = []appsv1.Deployment{decoded[appsv1.Deployment](t, "spec: {template: "+template+"}")}
		}
	}
	for name, change := range map[string]func(*observe.Evidence){
		"its label":        deploy("{metadata: {labels: {app.kubernetes.io/name: cert-manager}}}"),
		"its image":        deploy("{spec: {containers: [{image: 'mirror.test/cert-manager-controller:v1'}]}}"),
		"its bare pod":     func(e *observe.Evidence) { e.Cluster.Pods[0].Labels["app"] = "cert-manager" },
		"unread pods":      func(e *observe.Evidence) { e.Cluster.Errs = map[string]string{"pods": "timeout"} },
		"unread workloads": func(e *observe.Evidence) { e.Cluster.Errs = map[string]string{"deployments": "timeout"} },
		"a new Ingress":    func(e *observe.Evidence) { e.Cluster.Ingresses[0].CreationTimestamp = ago(time.Second) },
		"kelp's issuer":    func(e *observe.Evidence) { e.Cluster.Ingresses[0].Annotations["kelp.io/certificates"] = "acme" },
		"no issuer": func(e *observe.Evidence) {
			e.Cluster.Ingresses[0].Annotations = map[string]string{"cert-manager.io/duration": "2160h"}
		},
	} {
		e := withIngressForCertManager()
		change(&e)
		if found := issue.Group(addons.CheckAbsent(e)); len(found) > 0 {
			t.Errorf("%s: got %+v", name, found)
		}
	}
}

func TestServicesThatWaitForMetalLB(t *testing.T) {
	t.Parallel()
	e := healthy()
	s := corev1.Service{ObjectMeta: inShop("dns")}
	s.Annotations = map[string]string{"metallb.universe.tf/address-pool": "lan"}
	s.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "10.0.0.1"}}
	e.Cluster.LoadBalancers = []corev1.Service{s}
	checkOneFinding(t, e, "warning Service shop/dns waits", "MetalLB is not installed", "install MetalLB", "network.loadBalancerAddresses")

	e.Cluster.LoadBalancers[0].Status = corev1.ServiceStatus{}
	e.Config.Components.Disable = []string{"servicelb"}
	checkOneFinding(t, e, "problem Service shop/dns", "cannot be reached", "MetalLB is not installed", "remove servicelb from components.disable")

	e.Cluster.LoadBalancers[0].Spec.LoadBalancerIP = "10.0.0.80"
	if found := issue.Group(addons.CheckAbsent(e)); len(found) > 0 {
		t.Errorf("a request for a specific address needs no MetalLB: %+v", found)
	}
}

func TestManifestsAndChartsThatWaitForKindsOfAddon(t *testing.T) {
	t.Parallel()
	e := healthy()
	manifest := apis.Addon{ObjectMeta: inShop("pools")}
	manifest.Status.State = apis.AddonFailed
	manifest.Status.Message = `no matches for kind "IPAddressPool" in version "metallb.io/v1beta1"`
	chart := apis.HelmChart{ObjectMeta: inShop("operator")}
	chart.Status.Conditions = []metav1.Condition{{
		Type:    apis.ChartFailed,
		Status:  metav1.ConditionTrue,
		Message: `no matches for kind "Certificate" in version "cert-manager.io/v1"`,
	}}
	e.Cluster.Addons = []apis.Addon{manifest}
	e.Cluster.Charts = []apis.HelmChart{chart}
	got := fmt.Sprint(issue.Group(addons.CheckAbsent(e)))
	if !inOrder(got, []string{"Addon shop/pools", "MetalLB is not installed", "HelmChart shop/operator", "cert-manager is not installed"}) {
		t.Errorf("got %s", got)
	}
}

func TestSitesThatWaitForControllerNameTheDisabledGateway(t *testing.T) {
	t.Parallel()
	const enable = "remove gateway from components.disable"
	e := healthy()
	e.Cluster.OtherSites = []unstructured.Unstructured{decoded[unstructured.Unstructured](t, "{kind: IngressRoute, metadata: {name: web}}")}
	if found := issue.Group(addons.CheckAbsent(e)); len(found) > 0 {
		t.Errorf("the gateway serves the route, but got %+v", found)
	}
	e.Config.Components.Disable = []string{"gateway"}
	checkOneFinding(t, e, "problem IngressRoute", "Traefik is not installed", enable, "install Traefik")

	e.Cluster.OtherSites = nil
	e.Cluster.IngressClasses = []networkingv1.IngressClass{
		decoded[networkingv1.IngressClass](t, "{metadata: {name: nginx}, spec: {controller: k8s.io/ingress-nginx}}"),
	}
	for class, cause := range map[string]string{"nginx": "no running pod", "internal": "does not exist"} {
		e.Cluster.Ingresses = []networkingv1.Ingress{{ObjectMeta: inShop("web"), Spec: networkingv1.IngressSpec{IngressClassName: &class}}}
		checkOneFinding(t, e, "problem Ingress shop/web is not served", cause, enable, "install")
	}
}

func TestLocalPathConfigHasNoEffect(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Cluster.LocalPathConfigs = []corev1.ConfigMap{{ObjectMeta: inShop("local-path-config")}}
	checkOneFinding(t, e, "warning ConfigMap shop/local-path-config", "its paths have no effect", "install local-path-provisioner", "mount your disk")
}

func TestWaysOutOfMissingStorageClass(t *testing.T) {
	t.Parallel()
	e := healthy()
	addPendingApp(&e, "db", "db")
	checkOneFinding(t, e, `StorageClass "replicated" does not exist`, "install the storage driver",
		`{"name": "replicated"}, "provisioner": "rancher.io/local-path"`)

	e.Cluster.Volumes = []corev1.PersistentVolume{{Spec: corev1.PersistentVolumeSpec{StorageClassName: "replicated"}}}
	if text := printed(t, Diagnose(e)); strings.Contains(text, "rancher.io") || !strings.Contains(text, "static volumes") {
		t.Errorf("a claim for a static volume must not be offered an empty volume:\n%s", text)
	}
}

func TestDisabledLocalStorageIsNamed(t *testing.T) {
	t.Parallel()
	for _, class := range []*string{nil, new("local-path"), new("replicated")} {
		e := healthy()
		e.Config.Components.Disable = []string{"local-storage"}
		e.Cluster.Classes = nil
		addPendingApp(&e, "db", "db")
		e.Cluster.Claims[0].Spec.StorageClassName = class
		checkOneFinding(t, e, "pod shop/db", "component local-storage is disabled", "remove local-storage from components.disable")
		e.Cluster.Pods = nil
		checkOneFinding(t, e, "shop/db is not bound", "remove local-storage from components.disable")
		if text := printed(t, Diagnose(e)); strings.Contains(text, "annotate") {
			t.Errorf("there is no class that could become the default:\n%s", text)
		}
	}
}

// withClaimsForProvisioner returns a cluster with two pods whose claims Kubernetes has handed to a provisioner.
func withClaimsForProvisioner(name string) observe.Evidence {
	e := healthy()
	e.Cluster.Classes = []storagev1.StorageClass{{ObjectMeta: metav1.ObjectMeta{Name: "replicated"}, Provisioner: name}}
	for i, app := range []string{"db", "files"} {
		addPendingApp(&e, app, app)
		e.Cluster.Claims[i].Annotations = map[string]string{"volume.kubernetes.io/storage-provisioner": name}
	}
	return e
}

func TestClaimsThatWaitForProvisionerAreOneFinding(t *testing.T) {
	t.Parallel()
	e := withClaimsForProvisioner("driver.longhorn.io")
	checkOneFinding(t, e, "driver.longhorn.io has not created a volume", "may not be installed", "also Pod shop/files", "install", "local-path")

	e = withClaimsForProvisioner("rancher.io/local-path")
	e.Config.Components.Disable = []string{"local-storage"}
	checkOneFinding(t, e, "rancher.io/local-path has not created a volume", "remove local-storage from components.disable")
}

func TestProvisionerWithSignOfLifeIsNotCalledAbsent(t *testing.T) {
	t.Parallel()
	registered := withClaimsForProvisioner("driver.longhorn.io")
	registered.Cluster.Nodes[0].Annotations = map[string]string{"csi.volume.kubernetes.io/nodeid": `{"driver.longhorn.io":"main"}`}
	complaining := withClaimsForProvisioner("cluster.local/nfs")
	failure := event("PersistentVolumeClaim", "db", "ProvisioningFailed", "the export is full", time.Minute)
	failure.Source.Component = "cluster.local/nfs_nfs-5d4f_1234"
	complaining.Cluster.Events = []corev1.Event{failure}
	for want, e := range map[string]observe.Evidence{"reports no error": registered, "the export is full": complaining} {
		text := strings.Join(strings.Fields(printed(t, Diagnose(e))), " ")
		if strings.Contains(text, "installed") || !strings.Contains(text, want) {
			t.Errorf("want %q, got %s", want, text)
		}
	}
}

// failedNFSMount is the beginning of the kubelet's error, up to the output of mount.
const failedNFSMount = "mount failed: exit status 32\nMounting command: mount\nMounting arguments: -t nfs nas:/films /mnt\nOutput: "

// withFailedMounts returns a cluster with two pods whose volumes fail with the same message.
func withFailedMounts(message string) observe.Evidence {
	e := healthy()
	for _, name := range []string{"films", "music"} {
		e.Cluster.Pods = append(e.Cluster.Pods, waitingPod(name, "ContainerCreating", ""))
		e.Cluster.Events = append(e.Cluster.Events, event("Pod", name, "FailedMount", message, time.Second))
	}
	return e
}

func TestMissingNFSClientIsNamed(t *testing.T) {
	t.Parallel()
	for _, output := range []string{
		"mount: /mnt: bad option; for several filesystems (e.g. nfs, cifs) you might need a /sbin/mount.<type> helper program.",
		"mount: /mnt: fsconfig() failed: NFS: mount program didn't pass remote address.",
	} {
		checkOneFinding(t, withFailedMounts(failedNFSMount+output), "1 more like this", "node main has no NFS client", "nfs-common")
	}
	refused := withFailedMounts(failedNFSMount + "mount.nfs: access denied by server while mounting nas:/films")
	if text := printed(t, Diagnose(refused)); !strings.Contains(text, "denied") || strings.Contains(text, "nfs-common") {
		t.Errorf("the node has a client, but the doctor says:\n%s", text)
	}
}

func TestMissingCSIDriverIsNamed(t *testing.T) {
	t.Parallel()
	e := withFailedMounts("driver name smb.csi.k8s.io not found in the list of registered CSI drivers")
	checkOneFinding(t, e, "1 more like this", "smb.csi.k8s.io does not run on node main", "install that driver")
	e = withFailedMounts("timed out waiting for external-attacher of driver.longhorn.io CSI driver to attach volume db")
	checkOneFinding(t, e, "1 more like this", "driver.longhorn.io does not attach volumes", "install that driver")
}
