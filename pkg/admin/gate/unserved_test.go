package gate

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/metadata/fake"

	"github.com/kelp-project/kelp/pkg/admin/verdict"
)

func TestRouteThatTheGatewayHasLostIsNotDeleted(t *testing.T) {
	t.Parallel()
	object := func(version, kind, name string) *metav1.PartialObjectMetadata {
		return &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: version, Kind: kind}, ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}}
	}
	scheme := fake.NewTestScheme()
	if err := metav1.AddMetaToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	client := fake.NewSimpleMetadataClient(scheme,
		object("networking.k8s.io/v1", "Ingress", "lost"),
		object("gateway.networking.k8s.io/v1", "HTTPRoute", "lost"),
		object("gateway.networking.k8s.io/v1", "HTTPRoute", "served"),
		object("traefik.containo.us/v1alpha1", "IngressRoute", "lost"))
	list, err := unserved(t.Context(), client, []verdict.Verdict{{Kind: "HTTPRoute", Namespace: "shop", Name: "served"}})
	var got []string
	for _, seen := range list {
		got = append(got, seen.ID)
	}
	if want := []string{"Ingress/shop/lost", "HTTPRoute/shop/lost", "IngressRoute/shop/lost"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
