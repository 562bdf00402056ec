// Command fakekelp reports the version of a kelp, but exits or hangs when it is started. Tests
// upgrade to it to cause rollbacks. The linker sets its behavior.
package main

import (
	"fmt"
	"os"
	"syscall"
)

// Set by the linker.
var (
	// versions is the output of --version.
	versions string
	// rehearsal is the error of the rehearsal before an upgrade, empty for success.
	rehearsal string
	// hangs is a file that the first start creates, before it hangs. All other starts exit.
	hangs string
)

func main() {
	if len(os.Args) < 2 {
		os.Exit(2)
	}
	switch os.Args[1] {
	case "--version":
		fmt.Print(versions)
	case "packaging": // it has no files
	case "upgrade":
		if rehearsal != "" {
			fmt.Fprintln(os.Stderr, "error: "+rehearsal)
			os.Exit(1)
		}
	default:
		fmt.Fprintln(os.Stderr, "the fake kelp was started")
		if f, err := os.OpenFile(hangs, os.O_CREATE|os.O_EXCL, 0o600); err == nil {
			_ = f.Close()
			_ = syscall.Pause() // until a signal
		}
		os.Exit(1)
	}
}
