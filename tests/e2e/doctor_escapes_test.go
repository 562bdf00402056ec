//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// forgedEvent is an event that all users with the role edit in a namespace can create.
const forgedEvent = `
apiVersion: v1
kind: Event
metadata: {name: x.1, namespace: forger}
type: Warning
reason: FailedCreate
count: 1
involvedObject: {apiVersion: batch/v1, kind: Job, namespace: forger, name: "x; touch /tmp/owned"}
message: "is forbidden: \e[2J\e]52;c;ZXZpbA==\a\u009b2J\u202e\nforged"
firstTimestamp: NOW
lastTimestamp: NOW
source: {component: job-controller}
`

func TestDoctorEscapesTextOfTenants(t *testing.T) {
	s := scenario.SharedServer(t)
	s.Namespace(t, "forger")
	s.Apply(t, strings.ReplaceAll(forgedEvent, "NOW", time.Now().UTC().Format(time.RFC3339)))
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "pods: job forger/x; touch /tmp/owned cannot create pods", "\x1b]52;c;ZXZpbA==\a", "kelp kubectl -n forger get events")
	for _, form := range []string{"table", "json"} {
		var out string
		hosts.Eventually(t, scenario.Soon, "kelp doctor prints the message of the event", func(ctx context.Context) error {
			r, err := s.Exec(ctx, "", hosts.KelpPath, "doctor", "--output="+form)
			if out = r.Stdout; err == nil && !strings.Contains(out, `\u001b]52;c;ZXZpbA==\u0007\u009b2J\u202e`) {
				err = fmt.Errorf("%s: %q", form, out)
			}
			return err
		})
		for line := range strings.Lines(out) {
			if strings.ContainsFunc(strings.TrimSuffix(line, "\n"), func(r rune) bool { return !unicode.IsGraphic(r) }) {
				t.Errorf("%s: %q has a control character", form, line)
			}
			if _, command, found := strings.Cut(line, "kelp kubectl"); found && strings.Contains(command, "touch") {
				t.Errorf("%s: %q suggests a command with a forged name", form, line)
			}
		}
	}
}
