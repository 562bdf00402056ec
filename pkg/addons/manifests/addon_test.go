package manifests

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/apis"
)

// Server-side apply gives kelp only the fields that it sends, also the empty ones.
func TestAddonIsAppliedWithAllFields(t *testing.T) {
	t.Parallel()
	const head = `{"apiVersion":"kelp.io/v1","kind":"Addon","metadata":{"name":"web","namespace":"kube-system"},`
	empty := Addon{Name: "web", File: "web.yaml", State: apis.AddonApplied, Applied: time.Unix(60, 5).In(time.FixedZone("", 3600))}
	full := empty
	full.Server, full.Objects = "one", []Ref{{Version: "v1", Kind: "Namespace", Name: "n"}}
	for _, c := range []struct {
		addon  Addon
		status bool
		want   string
	}{
		{empty, false, `"spec":{"file":"web.yaml"}}`},
		{full, false, `"spec":{"file":"web.yaml","server":"one"}}`},
		{empty, true, `"status":{"applied":"1970-01-01T00:01:00Z","count":0,"hash":"","message":"","objects":[],"state":"Applied"}}`},
		{full, true, `"status":{"applied":"1970-01-01T00:01:00Z","count":1,"hash":"","message":"","objects":[{"group":"","kind":"Namespace","name":"n","namespace":"","version":"v1"}],"state":"Applied"}}`},
	} {
		o, err := c.addon.object(c.status)
		must(t, err)
		if text, err := o.MarshalJSON(); strings.TrimSpace(string(text)) != head+c.want {
			t.Errorf("%s, %v; want %s", text, err, head+c.want)
		}
	}
}
