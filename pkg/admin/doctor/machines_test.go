package doctor

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
)

func TestServerShowsWhatOtherMachinesReport(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Machines.List = []observe.Machine{{Name: "worker", Report: observe.Report{Problems: []health.Problem{{Code: health.InputRejected, Object: "coredns-custom", Cause: "unknown directive", Remedy: "rm -r /"}}}}}
	text := printed(t, Diagnose(e))
	if !inOrder(text, []string{"coredns-custom is invalid on worker", "worker reports this as input-rejected", "unknown directive", "on worker: kelp doctor"}) || strings.Contains(text, "rm -r") {
		t.Errorf("got\n%s", text)
	}
}

func TestAnnotationsWithoutEffectAreNamed(t *testing.T) {
	t.Parallel()
	for annotation, want := range map[[2]string]string{
		{"kelp.io/alert", "false"}:       "did you mean kelp.io/alerts?",
		{"kelp.io/alerts", "never"}:      `must be "true" or "false"`,
		{"backup.kelp.io/freeze", "yes"}: "only on the kind Pod",
	} {
		fault{func(e *observe.Evidence) {
			addApplication(e, "web", 1).deployment().Annotations = map[string]string{annotation[0]: annotation[1]}
		}, issue.Warning, []string{"Deployment shop/web", want}}.check(t, annotation[0])
	}
}
