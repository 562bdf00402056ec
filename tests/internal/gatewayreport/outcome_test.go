package gatewayreport

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
)

// publishedReport returns a report that the real suite has written.
func publishedReport(t *testing.T) []byte {
	t.Helper()
	text, err := os.ReadFile("../../../docs/reference/gateway-api-conformance.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestPublishedReportPasses(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	err := Outcome{Report: publishedReport(t)}.Judge(&out)
	if err != nil || !strings.Contains(out.String(), "GATEWAY-HTTP: Core tests succeeded.") {
		t.Errorf("got %v and the summary %q", err, out.String())
	}
}

func TestEachFailureFailsRun(t *testing.T) {
	t.Parallel()
	passed := publishedReport(t)
	failedIn := func(level string) []byte {
		return []byte(strings.ReplaceAll(string(passed), level+":\n", level+":\n    failedTests: [Broken]\n"))
	}
	exit := errors.New("exit status 1")
	for _, c := range []struct {
		failure string
		outcome Outcome
		want    string
	}{
		{"core test", Outcome{Report: failedIn("core"), Exit: exit}, "failed tests: Broken"},
		{"extended test", Outcome{Report: failedIn("extended"), Exit: exit}, "failed tests: Broken"},
		{"test outside the profiles", Outcome{Report: passed, Exit: exit}, "exit status 1"},
		{"setup", Outcome{Report: []byte("profiles: null"), Exit: exit}, "exit status 1"},
	} {
		if err := c.outcome.Judge(io.Discard); err == nil || !strings.HasSuffix(err.Error(), c.want) {
			t.Errorf("after a failed %s, the error is %v, want one that ends with %q", c.failure, err, c.want)
		}
	}
}
