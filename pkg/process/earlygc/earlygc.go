package earlygc

import (
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"time"
)

const (
	// firstTarget lets the heap grow to 64 MB before the next collection.
	firstTarget = 1600
	// briefRun is the time within which most commands end.
	briefRun = 2 * time.Second
)

func init() {
	if isExempt() {
		return
	}
	usual := debug.SetGCPercent(firstTarget)
	runtime.AddCleanup(new([64]byte), func(percent int) { debug.SetGCPercent(percent) }, usual) // after the first collection
}

// ReleaseLater returns the garbage of the initialization to the system if the command keeps running.
// Otherwise a command that waits for a backup holds memory that the backup needs on a small machine.
func ReleaseLater() {
	if !isExempt() {
		time.AfterFunc(briefRun, debug.FreeOSMemory)
	}
}

func isExempt() bool {
	tunedByUser := os.Getenv("GOGC") != ""
	tunedByKelp := len(os.Args) > 1 && hasOwnTargets(os.Args[1])
	return tunedByUser || tunedByKelp
}

// hasOwnTargets reports whether a command is a daemon, or a child process with a memory limit.
func hasOwnTargets(command string) bool {
	isChild := strings.HasPrefix(command, "__") && command != "__complete"
	return command == "server" || command == "agent" || isChild
}
