package gatewayapi

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/gateway-api/pkg/consts"
)

// The definitions are generated from the module that the code uses.
func TestPackagedDefinitions(t *testing.T) {
	t.Parallel()
	packaged, err := definitions()
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	for _, d := range packaged {
		found[d.Name] = true
		if version := d.Annotations[consts.BundleVersionAnnotation]; version != consts.BundleVersion || d.Annotations[consts.ChannelAnnotation] != "standard" {
			t.Errorf("%s has version %s; run make generate", d.Name, version)
		}
	}
	for _, resource := range watched {
		if !found[resource+".gateway.networking.k8s.io"] {
			t.Errorf("%s is missing", resource)
		}
	}
}

func TestOutdatedDefinitions(t *testing.T) {
	t.Parallel()
	object := func(name, version, manager string) *metav1.PartialObjectMetadata {
		o := &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{consts.BundleVersionAnnotation: version}}}
		o.ManagedFields = []metav1.ManagedFieldsEntry{
			{Manager: manager, FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:group":{}}}`)},
			{Manager: "kube-apiserver", Subresource: "status", FieldsV1: metav1.NewFieldsV1(`{"f:status":{}}`)},
		}
		return o
	}
	packaged := []definition{{PartialObjectMetadata: *object("gateways", "v1.6.3", "")}, {PartialObjectMetadata: *object("routes", "v1.6.3", "")}, {PartialObjectMetadata: *object(tlsRoutes, "v1.6.3", "")}}
	for name, c := range map[string]struct {
		installed []*metav1.PartialObjectMetadata
		want      int
	}{
		"none":                {nil, 3},
		"one missing":         {[]*metav1.PartialObjectMetadata{object("routes", "v1.6.3", fieldManager)}, 2},
		"older":               {[]*metav1.PartialObjectMetadata{object("gateways", "v1.5.1", fieldManager), object("routes", "v1.5.1", fieldManager)}, 3},
		"newer":               {[]*metav1.PartialObjectMetadata{object("gateways", "v1.7.0", fieldManager), object("routes", "v1.7.0", fieldManager), object(tlsRoutes, "v1.7.0", fieldManager)}, 0},
		"TLSRoute of others":  {[]*metav1.PartialObjectMetadata{object(tlsRoutes, "v1.0.0", "helm")}, 2},
		"installed by others": {[]*metav1.PartialObjectMetadata{object("routes", "v1.0.0", "helm")}, 0},
	} {
		if got := outdated(c.installed, packaged); len(got) != c.want {
			t.Errorf("%s: %d definitions, want %d", name, len(got), c.want)
		}
	}
}
