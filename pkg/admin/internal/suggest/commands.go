package suggest

import (
	"cmp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Command returns a command that root can paste into a shell. Use it for all commands with words
// that are not constant.
func Command(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = printable.ShellWord(word)
	}
	return strings.Join(quoted, " ")
}

// Deleting returns the advice for a command that deletes something, after what that is. Users paste it, so
// the caller needs the evidence that kelp would need to run it.
func Deleting(what, command string) string { return what + ": " + command }

// Kubectl returns a kubectl command for the namespace of an object that was read from the API. It
// takes the object because tenants can forge the references in events.
func Kubectl(o metav1.Object, words ...string) string {
	return Command(append([]string{"kelp", "kubectl", "-n", o.GetNamespace()}, words...)...)
}

// Describe returns the command that describes an object that was read from the API.
func Describe(kind string, o metav1.Object) string {
	return Kubectl(o, "describe", kind, o.GetName())
}

// On returns an instruction to run a command on another machine.
func On(machine, command string) string { return "on " + printable.ShellWord(machine) + ": " + command }

// ComponentStatus returns the command that shows the status of a component.
func ComponentStatus(component string) string {
	return "kelp status --components | grep " + component
}

// Journal returns the command that shows the last log messages of kelp.
func Journal(e observe.Evidence) string {
	if e.Unit.Name == "" {
		return "check the log of kelp"
	}
	return "journalctl -u " + e.Unit.Name + " -n 50"
}

// ComponentLog returns the command that shows the last log messages of a component.
func ComponentLog(e observe.Evidence, component string) string {
	if e.Unit.Name == "" {
		return "check the log of kelp for " + component
	}
	return "journalctl -u " + e.Unit.Name + " -n 500 | grep " + component
}

// RestartServer returns the command that restarts a server.
func RestartServer(e observe.Evidence) string {
	if !e.Server {
		return "on a server: systemctl restart " + observe.UnitName(true)
	}
	return RestartKelp(e)
}

// RestartKelp returns the command that restarts kelp on this machine.
func RestartKelp(e observe.Evidence) string {
	return "systemctl restart " + cmp.Or(e.Unit.Name, observe.UnitName(e.Server))
}

// DeclareLost returns the advice for a node whose machine may be gone.
func DeclareLost(node string) string {
	return "if the machine is off and does not return soon: " + Command("kelp", "node", "lost", node)
}

// Commands that show what keeps a machine busy.
const (
	DiskActivity  = "vmstat 1 5"
	BusyProcesses = "top -b -n 1 | head -n 20"
)
