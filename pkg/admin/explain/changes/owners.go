package changes

import (
	"cmp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/apis"
)

// sourceOf returns where an object comes from, or "". Its controller or its tool would apply a change again that is
// reverted only in the object. The controller comes first, because it passes its own labels on.
func (g *graph) sourceOf(n *node) string {
	ref := objects.ControllerOf(n)
	if ref.Kind == "" || ref.Kind == "Node" {
		return g.toolOf(n)
	}
	name := objects.Name{Kind: ref.Kind, Namespace: n.Name.Namespace, Name: ref.Name}
	if owner := g.nodes[name]; owner != nil && owner != n && objects.ControllerOf(owner).Kind == "" {
		return cmp.Or(g.toolOf(owner), owner.String()+", which owns it")
	}
	return g.withManifest(name) + ", which owns it"
}

// toolOf returns where Flux, Argo CD, the manifests directory, Helm or another tool takes an object from, or "".
func (g *graph) toolOf(n *node) string {
	labels := n.GetLabels()
	annotations := n.GetAnnotations()
	application, _, _ := strings.Cut(annotations["argocd.argoproj.io/tracking-id"], ":")
	release := annotations["meta.helm.sh/release-name"]
	switch {
	case labels["helm.toolkit.fluxcd.io/name"] != "":
		return "the source of Flux's HelmRelease " + labels["helm.toolkit.fluxcd.io/namespace"] + "/" + labels["helm.toolkit.fluxcd.io/name"]
	case labels["kustomize.toolkit.fluxcd.io/name"] != "":
		return "the source of Flux's Kustomization " + labels["kustomize.toolkit.fluxcd.io/namespace"] + "/" + labels["kustomize.toolkit.fluxcd.io/name"]
	case application != "":
		return "the source of Argo CD's Application " + application
	case slices.ContainsFunc(writesTo(n), func(w change) bool { return strings.HasPrefix(w.manager, "argocd-") }):
		return "the source of its Application in Argo CD"
	case release != "":
		return g.sourceOfRelease(annotations["meta.helm.sh/release-namespace"], release)
	}
	if tool := labels["app.kubernetes.io/managed-by"]; tool != "" && tool != "Helm" { // helm template installs no release
		return cmp.Or(g.manifestOf(n.Name), "the source from which "+tool+" manages it")
	}
	return g.manifestOf(n.Name)
}

func (g *graph) sourceOfRelease(namespace, release string) string {
	for _, chart := range g.Cluster.Charts {
		if chart.Name != release || chart.ReleaseNamespace() != namespace {
			continue
		}
		source := g.withSource("HelmChart", &chart)
		secrets := chart.Spec.ValuesSecrets
		for _, config := range g.Cluster.ChartConfigs {
			if config.Namespace == chart.Namespace && config.Name == chart.Name {
				source += " or " + g.withSource(apis.HelmChartConfigKind, &config)
				secrets = slices.Concat(secrets, config.Spec.ValuesSecrets)
			}
		}
		if len(secrets) > 0 {
			source += " or a Secret in valuesSecrets"
		}
		return source
	}
	return "the Helm release " + namespace + "/" + release
}

// withSource names a HelmChart or its values, and where that comes from. It follows no release, which may be its own.
func (g *graph) withSource(kind string, o metav1.Object) string {
	n := &node{Node: &references.Node{Object: o, Name: objects.NameOf(kind, o)}}
	if o.GetAnnotations()["meta.helm.sh/release-name"] == "" {
		if source := g.sourceOf(n); source != "" {
			return n.String() + " in " + source
		}
	}
	return n.String()
}

// withManifest names an object, and its file if the manifests directory has it.
func (g *graph) withManifest(name objects.Name) string {
	text := name.Kind + " " + name.Namespace + "/" + name.Name
	if file := g.manifestOf(name); file != "" {
		text += " in " + file
	}
	return text
}

// manifestOf returns the file of the manifests directory that contains an object, or "".
func (g *graph) manifestOf(name objects.Name) string {
	for _, addon := range g.Cluster.Addons {
		hasObject := slices.ContainsFunc(addon.Status.Objects, func(o apis.AddonObject) bool {
			return objects.Name{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name} == name
		})
		switch {
		case !hasObject:
		case addon.Spec.Server == "":
			return "the settings or patches of kelp's add-on " + addon.Name
		default:
			return "the manifest " + addon.Spec.File + " on " + addon.Spec.Server
		}
	}
	return ""
}
