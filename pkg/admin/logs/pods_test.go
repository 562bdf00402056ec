package logs

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func TestLogOfGatewayLeadsToItsPods(t *testing.T) {
	t.Parallel()
	f := filter{component: "gateway", seen: map[string]bool{"gateway-api": true}}
	if got := hint.Of(f.noMatch()); !strings.Contains(got, "-n kelp-gateway logs") {
		t.Errorf("the hint is %q", got)
	}
}
