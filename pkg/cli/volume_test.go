package cli

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func init() {
	jsonOutputs["kelp volume list"] = []volumelist.Status{}
	jsonOutputs["kelp volume list CLAIM"] = []volumelist.Copy{}
	jsonOutputs["kelp volume credentials"] = resticAccess{}
}

func TestNamesOfClaims(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, namespace, want string }{
		{"data", "", "default/data"}, {"data", "shop", "shop/data"}, {"blog/data.1", "shop", "blog/data.1"},
		{"", "", ""}, {"/data", "", ""}, {"shop/../data", "", ""}, {"data", "a.b", ""},
	} {
		if got, err := claimName(c.text, c.namespace); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%q in %q is %q, %v; want %q", c.text, c.namespace, got, err, c.want)
		}
	}
}
