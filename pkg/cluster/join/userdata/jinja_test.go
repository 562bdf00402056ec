package userdata

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/token"
)

func TestQuotesInExpressionsAreNotEscaped(t *testing.T) {
	t.Parallel()
	if got, want := quote(`"{{ ds.meta_data["instance-id"] }}"`), `"\"{{ ds.meta_data["instance-id"] }}\""`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMachineDoesNotJoinWithUnknownVariable(t *testing.T) {
	t.Parallel()
	o := Options{Server: "127.0.0.1:1", Flags: []string{"--node-provider-id=aws:///CI_MISSING_JINJA_VAR/id"}}
	if _, out, err := boot(t, o.CloudConfig(token.New("", token.Agent, "id"))); err == nil || !strings.Contains(out, "does not know a variable") {
		t.Errorf("got %q, %v", out, err)
	}
}
