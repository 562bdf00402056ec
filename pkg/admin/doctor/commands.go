package doctor

import (
	"cmp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// command returns a command that root can paste into a shell. Use it for all commands with words
// that are not constant.
func command(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = printable.ShellWord(word)
	}
	return strings.Join(quoted, " ")
}

// deleting returns the advice for a command that deletes something, after what that is. Users paste it, so
// the caller needs the evidence that kelp would need to run it.
func deleting(what, command string) string { return what + ": " + command }

// kubectl returns a kubectl command for the namespace of an object that was read from the API. It
// takes the object because tenants can forge the references in events.
func kubectl(o metav1.Object, words ...string) string {
	return command(append([]string{"kelp", "kubectl", "-n", o.GetNamespace()}, words...)...)
}

// describe returns the command that describes an object that was read from the API.
func describe(kind string, o metav1.Object) string {
	return kubectl(o, "describe", kind, o.GetName())
}

// on returns an instruction to run a command on another machine.
func on(machine, command string) string { return "on " + printable.ShellWord(machine) + ": " + command }

// componentStatus returns the command that shows the status of a component.
func componentStatus(component string) string {
	return "kelp status --components | grep " + component
}

// journal returns the command that shows the last log messages of kelp.
func journal(e Evidence) string {
	if e.Unit.Name == "" {
		return "check the log of kelp"
	}
	return "journalctl -u " + e.Unit.Name + " -n 50"
}

// componentLog returns the command that shows the last log messages of a component.
func componentLog(e Evidence, component string) string {
	if e.Unit.Name == "" {
		return "check the log of kelp for " + component
	}
	return "journalctl -u " + e.Unit.Name + " -n 500 | grep " + component
}

// restartServer returns the command that restarts a server.
func restartServer(e Evidence) string {
	if !e.Server {
		return "on a server: systemctl restart " + unitName(true)
	}
	return restartKelp(e)
}

// restartKelp returns the command that restarts kelp on this machine.
func restartKelp(e Evidence) string {
	return "systemctl restart " + cmp.Or(e.Unit.Name, unitName(e.Server))
}
