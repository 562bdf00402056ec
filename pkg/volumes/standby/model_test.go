package standby

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/tests/need"
)

func TestModelOfLease(t *testing.T) {
	t.Parallel()
	need.Time(t)
	need.Programs(t, "spin", "gcc")
	for variant, want := range map[string]string{
		"AS_BUILT":           "errors: 0",
		"NO_SELF_STOP":       "assertion violated",
		"LEASE_FROM_ANSWER":  "assertion violated",
		"NO_VERSION":         "assertion violated",
		"ARM_WITHOUT_MARKER": "assertion violated",
		"UNPARK_ON_LEASE":    "assertion violated",
		"NO_WAIT":            "assertion violated",
		"STANDBY_FORGETS":    "assertion violated",
	} {
		const script = `cp lease.pml "$1"; cd "$1"; spin -a -D"$2" lease.pml; gcc -O1 -DBFS -DSAFETY -o pan pan.c; ./pan`
		out, err := child.Output(t.Context(), "sh", "-ec", script, "sh", t.TempDir(), variant)
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("%s: want %q: %v\n%s", variant, want, err, out)
		}
		if variant == "AS_BUILT" && strings.Contains(out, "not completed") {
			t.Errorf("Spin has not searched all states:\n%s", out)
		}
	}
}
