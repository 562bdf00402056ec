package earlygc

import (
	"os"
	"runtime"
	"runtime/debug"
	"strings"
)

// firstTarget lets the heap grow to 64 MB, which most commands never reach.
const firstTarget = 1600

func init() {
	if len(os.Args) > 1 && hasOwnTargets(os.Args[1]) || os.Getenv("GOGC") != "" {
		return
	}
	usual := debug.SetGCPercent(firstTarget)
	runtime.AddCleanup(new([64]byte), func(percent int) { debug.SetGCPercent(percent) }, usual) // after the first collection
}

// hasOwnTargets reports whether a command is a daemon, or a child of one with a limit for its memory.
func hasOwnTargets(command string) bool {
	return command == "server" || command == "agent" || strings.HasPrefix(command, "__") && command != "__complete"
}
