package earlygc

import (
	"os"
	"runtime"
	"runtime/debug"
)

// firstTarget delays the first collection until the heap has 64 MB: Go's minimum is 4 MB for each
// 100 percent. The packages allocate about 25 MB.
const firstTarget = 1600

func init() {
	if os.Getenv("GOGC") != "" {
		return
	}
	usual := debug.SetGCPercent(firstTarget)
	runtime.AddCleanup(new([64]byte), func(percent int) { debug.SetGCPercent(percent) }, usual)
}
