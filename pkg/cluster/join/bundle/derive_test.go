package bundle

import (
	"runtime"
	"runtime/debug"
	"testing"
)

// It is not parallel, because it measures the whole process.
func TestDerivationKeepsNoMemoryThatIsShort(t *testing.T) {
	held := func() uint64 {
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return stats.HeapSys - stats.HeapReleased
	}
	// The derivation would otherwise reuse the garbage of other tests.
	debug.FreeOSMemory()
	before := held()
	deriveKey("secret", newSalt(), func() uint64 { return 40 << 20 })
	if after := held(); after > before+argonMemory<<10/2 {
		t.Errorf("the heap has grown from %d to %d MiB", before>>20, after>>20)
	}
}
