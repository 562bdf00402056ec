package disk

import (
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// pressureFile is the file in the run directory that passes the Pressure of disks to other components and to commands.
const pressureFile = "disk-pressure.json"

// Pressure says how fast a disk with volumes is filling, and what its node does about that. Those who delete copies to
// make room take their turns by it. Its zero value is a calm disk.
type Pressure struct {
	Dir string `json:"dir"`
	// Falling is set if the disk would reach its threshold within an hour, and Imminent if within minutes.
	Falling  bool `json:"falling,omitempty"`
	Imminent bool `json:"imminent,omitempty"`
	// Stopping is set until the containers that fill it have ended, and Held until they may start again.
	Stopping bool `json:"stopping,omitempty"`
	Held     bool `json:"held,omitempty"`
	// Cause is a clause that says what has taken most of the room that it last lost, or "".
	Cause string `json:"cause,omitempty"`
}

// SetPressures replaces the pressures of all disks.
func SetPressures(runDir string, all []Pressure) error {
	file := filepath.Join(runDir, pressureFile)
	if len(all) == 0 {
		return atomicfile.Remove(file)
	}
	return atomicfile.WriteJSON(file, all)
}

// PressureOn returns the pressure of the disk of a directory.
func PressureOn(runDir, dir string) Pressure {
	var all []Pressure
	_, _ = atomicfile.ReadJSON(filepath.Join(runDir, pressureFile), &all) // without it, only the free space decides
	for _, p := range all {
		if SharesSpace(dir, p.Dir) {
			return p
		}
	}
	return Pressure{}
}
