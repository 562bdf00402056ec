package disk

import (
	"path/filepath"
	"sync/atomic"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// thresholdsFile is the file in the run directory that passes the thresholds to commands.
const thresholdsFile = "eviction.json"

// Threshold is the free space below which the kubelet evicts pods. One of its sizes is set.
type Threshold struct {
	Dir      string  `json:"dir"`                // on the file system that the kubelet watches
	Fraction float64 `json:"fraction,omitempty"` // of the size of the file system
	Bytes    int64   `json:"bytes,omitempty"`
	// Inodes is set if the sizes are of inodes instead of bytes.
	Inodes bool `json:"inodes,omitempty"`
	// Device is that of Dir, or 0 if it is not known. With it, a disk that hangs does not keep others
	// from being measured. SetThresholds sets it.
	Device uint64 `json:"device,omitempty"`
}

func (t Threshold) of(total int64) int64 { return max(t.Bytes, int64(t.Fraction*float64(total))) }

func (t Threshold) device() uint64 {
	if t.Device != 0 {
		return t.Device
	}
	_, device, _ := locate(t.Dir) // 0 matches no disk
	return device
}

// thresholds belong to the process, as the kubelet does.
var thresholds atomic.Pointer[[]Threshold]

// SetThresholds raises the reserve above the kubelet's actual thresholds, each on its own file system.
// Thresholds below the default do not lower it. After an error, they apply only to this process.
func SetThresholds(runDir string, all []Threshold) error {
	for i := range all {
		all[i].Device = all[i].device()
	}
	thresholds.Store(&all)
	return atomicfile.WriteJSON(filepath.Join(runDir, thresholdsFile), all)
}

// LoadThresholds gives a command the reserve of the daemon. It changes nothing if no kubelet has run.
func LoadThresholds(runDir string) error {
	var all []Threshold
	found, err := atomicfile.ReadJSON(filepath.Join(runDir, thresholdsFile), &all)
	if found && err == nil {
		thresholds.Store(&all)
	}
	return err
}

// highestThreshold returns the highest threshold on the file system of a device, in bytes.
func highestThreshold(device uint64, total int64) int64 {
	all := thresholds.Load()
	if all == nil || total == 0 {
		return 0
	}
	var highest int64
	for _, t := range *all {
		if !t.Inodes && t.device() == device {
			highest = max(highest, t.of(total))
		}
	}
	return highest
}
