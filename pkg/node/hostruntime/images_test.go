package hostruntime

import (
	"strings"
	"testing"
)

func TestUnknownRuntimeIsRefused(t *testing.T) {
	t.Parallel()
	if err := CheckImport("docker"); err == nil || !strings.Contains(err.Error(), "use containerd or CRI-O") {
		t.Errorf("got %v", err)
	}
}
