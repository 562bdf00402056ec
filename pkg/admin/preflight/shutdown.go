package preflight

import (
	"context"
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/child"
)

// rebootAsksLogind is the first version of systemd in which the commands reboot and poweroff of root wait
// for the inhibitor locks of logind.
const rebootAsksLogind = 251

// observeSystemd returns the output of systemctl --version, or "" if systemd does not run.
func observeSystemd() string {
	if !atomicfile.Exists("/run/systemd/system") {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	text, _ := child.Output(ctx, "systemctl", "--version") // an unknown version gives no finding
	return text
}

// checkShutdown warns if the usual commands skip the graceful shutdown of the node.
func checkShutdown(systemd string) []Finding {
	var number int
	_, err := fmt.Sscanf(systemd, "systemd %d", &number)
	if err != nil || number >= rebootAsksLogind {
		return nil
	}
	cause := fmt.Sprintf("with systemd %d, reboot, poweroff and shutdown now do not wait for pods to stop", number)
	return []Finding{warning("shutdown", cause, "use systemctl reboot, systemctl poweroff or kelp node reboot")}
}
