package restic

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestComplaintAboutLongPathKeepsItsCause(t *testing.T) {
	t.Parallel()
	const start, cause = "ignoring error for /", ": no space left on device"
	for length := 100; length < 400; length++ {
		var o output
		line := []byte(start + strings.Repeat("ä", length) + cause)
		o.complaint(line)
		o.complaint(line)
		if len(o.complaints) != 1 {
			t.Fatalf("the complaints are %q", o.complaints)
		}
		if got := o.complaints[0]; !strings.HasPrefix(got, start) || !strings.HasSuffix(got, cause) || len(got) > maxComplaint || !utf8.ValidString(got) {
			t.Fatalf("with a name of %d characters, the complaint is %q", length, got)
		}
	}
}
