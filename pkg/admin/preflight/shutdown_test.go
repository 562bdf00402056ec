package preflight

import (
	"strings"
	"testing"
)

func TestOldSystemdGetsAdviceForReboots(t *testing.T) {
	t.Parallel()
	for output, want := range map[string]bool{
		"systemd 249 (249.11-0ubuntu3.12)\n+PAM +AUDIT": true,
		"systemd 251 (251.4-1)":                         false,
		"":                                              false,
	} {
		got := texts(checkShutdown(output), Warning)
		if strings.Contains(got, "systemctl reboot") != want {
			t.Errorf("%q: got the warning %q", output, got)
		}
	}
}
