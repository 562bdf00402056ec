package status

import (
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// Volumes counts the volumes of a cluster, and their backups.
type Volumes struct {
	// Checked and DataChecked are the oldest checks of the structure and of all data of their backups.
	Checked     time.Time `json:"checked,omitzero"`
	DataChecked time.Time `json:"dataChecked,omitzero"`

	Total       int `json:"total"`
	BackedUp    int `json:"backedUp"`
	Unprotected int `json:"unprotected,omitempty"` // without a recent backup
	Oversized   int `json:"oversized,omitempty"`   // at their last backup
	Busy        int `json:"busy,omitempty"`        // being restored or moved
	Lost        int `json:"lost,omitempty"`        // on a node that has left the cluster
	// NotConsistent counts those whose files changed during their last backup.
	NotConsistent int `json:"notConsistent,omitempty"`
	// Without are the claims that have no backup, and are not excluded.
	Without []string `json:"without,omitempty"`
	// NoRoom names each claim that backups leave out for lack of space, with the reason.
	NoRoom []string `json:"noRoom,omitempty"`
	// Running is the progress of a backup.
	Running string `json:"running,omitempty"`
	// Unknown says why nothing was counted.
	Unknown string `json:"unknown,omitempty"`
}

func countVolumes(list []volumelist.Status) Volumes {
	v := Volumes{Total: len(list)}
	v.Checked, v.DataChecked = volumelist.OldestChecks(list)
	for _, s := range list {
		if s.NoRoom != "" {
			v.NoRoom = append(v.NoRoom, s.Claim+": "+s.NoRoom)
		}
		for count, applies := range map[*int]bool{
			&v.BackedUp: len(s.Usable) > 0, &v.Unprotected: s.Unprotected != "", &v.Oversized: s.Oversized(), &v.Busy: s.Operation != "", &v.Lost: s.Lost && s.Operation == "",
			&v.NotConsistent: s.Last != nil && s.Last.NotConsistent != "",
		} {
			if applies {
				*count++
			}
		}
	}
	return v
}

// maxNamed is how many names fit into a line.
const maxNamed = 3

func (v Volumes) line() string {
	parts := []string{fmt.Sprintf("%d of %d have a backup", v.BackedUp, v.Total)}
	add := func(count int, text string) {
		if count > 0 {
			parts = append(parts, fmt.Sprint(count, " ", text))
		}
	}
	add(v.Unprotected, "without a recent backup")
	add(v.NotConsistent, "not consistent")
	add(v.Oversized, "larger than requested")
	add(v.Busy, "being restored or moved")
	add(v.Lost, "on a node that has left")
	if len(parts) == 1 {
		return parts[0]
	}
	return strings.Join(parts, ", ") + ": see kelp volume list"
}
