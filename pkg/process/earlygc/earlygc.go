package earlygc

import (
	"os"
	"runtime"
	"runtime/debug"
	"strings"
)

// firstTarget lets the heap grow to 64 MB before the next collection.
const firstTarget = 1600

func init() {
	isExempt := len(os.Args) > 1 && hasOwnTargets(os.Args[1])
	if isExempt || os.Getenv("GOGC") != "" {
		return
	}
	usual := debug.SetGCPercent(firstTarget)
	runtime.AddCleanup(new([64]byte), func(percent int) { debug.SetGCPercent(percent) }, usual) // after the first collection
}

// hasOwnTargets reports whether a command is a daemon, or a child process with a memory limit.
func hasOwnTargets(command string) bool {
	isChild := strings.HasPrefix(command, "__") && command != "__complete"
	return command == "server" || command == "agent" || isChild
}
