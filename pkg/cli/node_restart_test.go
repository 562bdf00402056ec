package cli

import (
	"strings"
	"testing"
)

// Each of these lines is rejected before the command reads the configuration or sends a request.
func TestNodeRestartRejectsAmbiguousRequests(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"node restart":                          "either names of nodes or --all",
		"node restart --if-required":            "either names of nodes or --all",
		"node restart --all worker-1":           "either names of nodes or --all",
		"node restart --all --drain-timeout=0s": "must be greater than 0",
	} {
		if _, err := run(t, strings.Fields(line)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("kelp %s: %v, want the error %q", line, err, want)
		}
	}
}
