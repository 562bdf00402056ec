package gate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/child"
)

// The texts are those of BusyBox. The address of the DNS server begins with that of the API.
func TestProbeNeedsAnAnswerOfTheDNS(t *testing.T) {
	t.Parallel()
	const header = "Server:\t\t10.43.0.10\nAddress:\t10.43.0.10:53\n\n"
	for answer, want := range map[string]int{
		"Name:\tkubernetes.default.svc.cluster.local\nAddress: 10.43.0.1":     0,
		"** server can't find kubernetes.default.svc.cluster.local: NXDOMAIN": noDNS,
	} {
		script := `KUBERNETES_SERVICE_HOST=10.43.0.1 answer=$1; timeout() { echo "$answer"; }; sleep() { :; }; (` + probeScript + `) >/dev/null; echo $?`
		got, err := child.Output(t.Context(), "sh", "-c", script, "name", header+answer)
		if err != nil || strings.TrimSpace(got) != fmt.Sprint(want) {
			t.Errorf("for %q, it exits with %s, %v", answer, got, err)
		}
	}
}
