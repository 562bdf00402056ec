package gate

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/metadata/fake"

	"github.com/kelp-project/kelp/pkg/admin/issue"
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
	routes, err := listRoutes(t.Context(), client)
	list := unserved(routes, []issue.Verdict{{Kind: "HTTPRoute", Namespace: "shop", Name: "served"}})
	var got []string
	for _, seen := range list {
		got = append(got, seen.ID)
	}
	want := []string{"HTTPRoute/shop/lost", "Ingress/shop/lost", "IngressRoute/shop/lost"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestRevisionFollowsOnlyTheChangesOfTheOwner(t *testing.T) {
	t.Parallel()
	const login = "nginx.ingress.kubernetes.io/auth-type"
	before := metav1.ObjectMeta{UID: "1", Generation: 1, Annotations: map[string]string{login: "basic"}}
	for name, c := range map[string]struct {
		change    func(*metav1.ObjectMeta)
		isChanged bool
	}{
		"the login is removed":   {func(o *metav1.ObjectMeta) { delete(o.Annotations, login) }, true},
		"the spec changes":       {func(o *metav1.ObjectMeta) { o.Generation++ }, true},
		"it is created again":    {func(o *metav1.ObjectMeta) { o.UID = "2" }, true},
		"a controller annotates": {func(o *metav1.ObjectMeta) { o.Annotations["kelp.io/applied"] = "2" }, false},
	} {
		after := before.DeepCopy()
		c.change(after)
		if isChanged := revisionOf(after) != revisionOf(&before); isChanged != c.isChanged {
			t.Errorf("%s: the revision has changed: %t", name, isChanged)
		}
	}
}
