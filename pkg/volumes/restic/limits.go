package restic

import (
	"os"
	"runtime"
	"strconv"

	"github.com/kelp-project/kelp/pkg/internal/memory"
)

const (
	// memoryPerThread is how much memory a machine must have for each thread of restic. A thread takes about
	// 30 MB, with its compressor and its buffers.
	memoryPerThread = 512 << 20
	// smallMachine is the memory below which restic is also slowed down in other ways to need less.
	smallMachine = 2 * memoryPerThread
	// smallPart sets restic's soft memory limit to a sixteenth of a small machine. Above that limit, restic
	// collects garbage more often and returns free pages at once. With a large index, that multiplies its
	// CPU time, so restic has no such limit while pods are frozen or stopped for it.
	smallPart = 16
)

// limits are the variables and the flags that keep restic from taking the memory of pods.
type limits struct {
	env   []string
	flags []string
}

// ownLimits returns the limits for this machine, whose size can change while kelp runs.
func ownLimits(urgent bool) limits {
	return limitsFor(memory.Total(os.DirFS("/")), runtime.GOMAXPROCS(0), urgent)
}

// limitsFor returns the limits for a machine with a memory in bytes, and a number of processors.
func limitsFor(total uint64, processors int, urgent bool) limits {
	threads := max(1, min(total/memoryPerThread, uint64(processors)))
	l := limits{env: []string{"GOMAXPROCS=" + strconv.FormatUint(threads, 10)}}
	if total < smallMachine {
		// Each connection has a pack in memory, or in the page cache. Prune needs two connections.
		l.env = append(l.env, "GOGC=20", "RESTIC_READ_CONCURRENCY=1", "RESTIC_PACK_SIZE=4")
		if !urgent {
			l.env = append(l.env, "GOMEMLIMIT="+strconv.FormatUint(total/smallPart, 10))
		}
		l.flags = []string{"--option=rest.connections=2"}
	}
	return l
}
