package status

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/health"
)

func TestEachServerShowsCommandForRecreatedClaim(t *testing.T) {
	t.Parallel()
	const command = "kelp volume undelete shop/data --id k3m5q7xwab"
	e := twoServers()
	e.Machines.List[1].Report.Problems = []health.Problem{{
		Code:     health.VolumeRecreated,
		Object:   "shop/data",
		Severity: health.Warning,
		Cause:    "shop/data was created again",
		Remedy:   command,
	}}
	if text := printed(t, e); !strings.Contains(text, command) {
		t.Errorf("got %q", text)
	}
}
