package child

import (
	"strings"
	"testing"
)

func TestOutputSeparatesResultAndReason(t *testing.T) {
	t.Parallel()
	if out, err := Output(t.Context(), "sh", "-c", "echo result; echo warning >&2"); out != "result" || err != nil {
		t.Errorf("got %q and %v", out, err)
	}
	_, err := Output(t.Context(), "sh", "-c", "echo reason >&2; exit 3")
	if err == nil || !strings.HasSuffix(err.Error(), "exit status 3: reason") {
		t.Errorf("got %v", err)
	}
}
