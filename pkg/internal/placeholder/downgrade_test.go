package placeholder

import (
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
)

func TestDowngradesAreRecognized(t *testing.T) {
	t.Parallel()
	parse := func(text string) (d definition) {
		versions, bundle, _ := strings.Cut(text, " from ")
		d.Annotations = map[string]string{bundleVersion: bundle}
		for _, name := range strings.Fields(versions) {
			d.Spec.Versions = append(d.Spec.Versions, apiextensionsv1.CustomResourceDefinitionVersion{Name: name, Served: true})
		}
		return d
	}
	for change, want := range map[string]bool{
		"v1 to v1": false, "v1beta1 v1 to v1": false, "v1beta1 to v1": false, "v1beta1 v1 to v1beta1": true, "v1 v2 to v1": true,
		"v1 from v1.10.0 to v1 from v1.4.0": true, "v1 from v1.4.0 to v1 from v1.10.0": false,
	} {
		installed, next, _ := strings.Cut(change, " to ")
		if got := IsDowngrade(parse(installed), parse(next)); got != want {
			t.Errorf("%s: %t", change, got)
		}
	}
}
