package namespace

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

var (
	// ofMachines are the resources that describe the machines and the network of a cluster.
	ofMachines = []string{"certificatesigningrequests", "volumeattachments", "resourceslices", "servicecidrs"}
	// ofAPIServer are objects that each API server creates.
	ofAPIServer = []string{
		"services/default/kubernetes", "endpoints/default/kubernetes", "endpointslices/default/kubernetes",
		"configmaps/kube-system/extension-apiserver-authentication", "configmaps/kube-system/kube-apiserver-legacy-service-account-token-tracking",
	}
	// k3sManifests are the names of the Addons that k3s ships.
	k3sManifests = []string{
		"ccm", "coredns", "local-storage", "rolebindings", "runtimes", "traefik", "aggregated-metrics-reader", "auth-delegator",
		"auth-reader", "metrics-apiservice", "metrics-server-deployment", "metrics-server-service", "resource-reader", "gateway-api-crd",
	}
	// k3sObjects are what k3s creates without a manifest.
	k3sObjects = []string{"secrets/kube-system/k3s-serving", "configmaps/kube-system/cluster-dns", "serviceaccounts/kube-system/svclb"}
)

func (it *item) key() string { return resourceOf(it.Ref) + "/" + it.Namespace + "/" + it.Name }

// isAutomatic reports whether each cluster creates such an object for itself.
func (it *item) isAutomatic() bool {
	labels := it.GetLabels()
	serverCA := it.is("clustertrustbundles") && strings.HasPrefix(it.Name, "kubernetes.io:")
	return it.is(transient...) || it.is(ofMachines...) || slices.Contains(ofAPIServer, it.key()) || serverCA ||
		it.Group == "k3s.cattle.io" || it.Group == "kelp.io" ||
		labels["kube-aggregator.kubernetes.io/automanaged"] != "" ||
		it.GetAnnotations()["apf.kubernetes.io/autoupdate-spec"] == "true" ||
		it.isDefaultRole()
}

// isDefaultRole also checks the name, because manifests of add-ons copy the label.
func (it *item) isDefaultRole() bool {
	return it.GetLabels()["kubernetes.io/bootstrapping"] == "rbac-defaults" && strings.HasPrefix(it.Name, "system:controller:")
}

// isOfK3s reports whether an object belongs to a component of k3s, for which kelp has its own.
func (x index) isOfK3s(it *item) bool {
	annotations, labels := it.GetAnnotations(), it.GetLabels()
	switch owner := annotations["objectset.rio.cattle.io/owner-gvk"]; {
	case it.is(helmChartConfigs):
		return false
	case owner == "k3s.cattle.io/v1, Kind=Addon":
		return it.isInK3sManifest()
	case owner == "helm.cattle.io/v1, Kind=HelmChart", labels["svccontroller.k3s.cattle.io/svcname"] != "":
		return true
	case it.is("secrets") && labels["owner"] == "helm":
		return x.isK3sRelease(it.Namespace, labels["name"])
	case it.is("secrets") && strings.HasSuffix(it.Name, ".node-password.k3s"), it.is(definitions) && strings.HasSuffix(it.Name, ".k3s.cattle.io"):
		return true
	}
	return slices.Contains(k3sObjects, it.key()) || x.isK3sRelease(annotations[releaseNamespace], annotations["meta.helm.sh/release-name"])
}

func (it *item) isInK3sManifest() bool {
	return slices.Contains(k3sManifests, it.GetAnnotations()["objectset.rio.cattle.io/owner-name"])
}

// isK3sRelease tells a chart of k3s, such as Traefik, from one that the user has installed.
func (x index) isK3sRelease(namespace, name string) bool {
	chart := x.byRef[objects.Ref{Group: "helm.cattle.io", Resource: "helmcharts", Namespace: namespace, Name: name}]
	return chart != nil && chart.isInK3sManifest()
}

// k3sUpgradeImage matches the image that upgrades k3s, in any registry and with any tag.
var k3sUpgradeImage = regexp.MustCompile(`(^|/)k3s-upgrade($|[:@])`)

// upgradesK3s reports whether an object is a Plan of system-upgrade-controller for k3s, or a Job of one.
// Such a Job cordons its node, fails without k3s, and leaves the node cordoned.
func (x index) upgradesK3s(it *item) bool {
	plan := it
	if name := it.GetLabels()["upgrade.cattle.io/plan"]; name != "" {
		plan = x.byRef[objects.Ref{Group: "upgrade.cattle.io", Resource: "plans", Namespace: it.Namespace, Name: name}]
	}
	if plan == nil || !plan.is("plans.upgrade.cattle.io") {
		return false
	}
	return k3sUpgradeImage.MatchString(field[string](plan.saved(), "spec", "upgrade", "image"))
}
