package disk

import "sync/atomic"

// Threshold is the free space below which the kubelet evicts pods. One of its sizes is set.
type Threshold struct {
	Dir      string  // a directory on the file system that the kubelet watches
	Fraction float64 // of the size of the file system
	Bytes    int64
}

// thresholds belong to the process, as the kubelet does.
var thresholds atomic.Pointer[[]Threshold]

// SetThresholds raises the reserve of this process above the kubelet's actual thresholds, each on its
// own file system. Thresholds below the default do not lower the reserve.
func SetThresholds(all []Threshold) { thresholds.Store(&all) }

// highestThreshold returns the highest threshold on the file system of a device, in bytes.
func highestThreshold(device uint64, total int64) int64 {
	all := thresholds.Load()
	if all == nil || total == 0 {
		return 0
	}
	var highest int64
	for _, t := range *all {
		_, watched, err := locate(t.Dir)
		if err == nil && watched == device {
			highest = max(highest, t.Bytes, int64(t.Fraction*float64(total)))
		}
	}
	return highest
}
