package bundle

import (
	"os"
	"runtime/debug"
	"sync"

	"golang.org/x/crypto/argon2"

	"github.com/kelp-project/kelp/pkg/internal/memory"
)

// The cost of deriving a bundle's key from a secret: 64 MiB and about 100 ms, as the authors of
// Argon2 recommend. Users may choose a weak secret.
const (
	argonTime    = 3
	argonMemory  = 64 << 10 // KiB
	argonThreads = 2
	keyBytes     = 32
)

// ampleMemory is the available memory, in bytes, above which the garbage of a derivation does no harm.
const ampleMemory = 4 * argonMemory << 10

// deriving lets one derivation run at a time, because a small machine has no memory for two.
var deriving sync.Mutex

func availableMemory() uint64 { return memory.Available(os.DirFS("/")) }

// deriveKey returns the key for a secret. If memory is short, it returns the derivation's memory to the
// system at once. Go would keep that memory until a later collection, and a small server would stall.
func deriveKey(secret string, salt []byte, available func() uint64) []byte {
	deriving.Lock()
	defer deriving.Unlock()
	key := argon2.IDKey([]byte(secret), salt, argonTime, argonMemory, argonThreads, keyBytes)
	if available() < ampleMemory {
		debug.FreeOSMemory()
	}
	return key
}
