package changes

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/apis"
)

func TestWayBackLeadsToAnyOwner(t *testing.T) {
	t.Parallel()
	flux := map[string]string{"kustomize.toolkit.fluxcd.io/namespace": "flux", "kustomize.toolkit.fluxcd.io/name": "apps"}
	var e observe.Evidence
	e.Cluster.Charts = []apis.HelmChart{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "wiki", Labels: flux}}}
	release := map[string]string{"meta.helm.sh/release-name": "wiki", "meta.helm.sh/release-namespace": "shop"}
	for want, o := range map[string]metav1.ObjectMeta{
		"":                                {},
		"Redis shop/cache, which owns it": {Labels: flux, OwnerReferences: []metav1.OwnerReference{{Kind: "Redis", Name: "cache", Controller: new(true)}}},
		"the source from which pulumi manages it":                             {Labels: map[string]string{"app.kubernetes.io/managed-by": "pulumi"}},
		"HelmChart shop/wiki in the source of Flux's Kustomization flux/apps": {Annotations: release},
	} {
		o.Namespace = "shop"
		if got := newGraph(e).sourceOf(&node{Node: &references.Node{Object: &o, Name: objects.NameOf("Deployment", &o)}}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
