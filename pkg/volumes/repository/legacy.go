package repository

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
)

// This file adapts the records of formats 1 to 6, whose backups have no stamps, and those of formats 1 to 7, whose
// problems have no Fault. It rewrites none of them.

// storedAsMissing is in each problem of a missing repository that has no Fault.
const storedAsMissing = "the repository is missing"

// fault returns the kind of the problem. It is "" for an error that an earlier version has stored, although that was
// no damage.
func (r Record) fault() Fault {
	switch {
	case r.Fault != "":
		return r.Fault
	case strings.Contains(r.Problem, storedAsMissing):
		return FaultMissing
	case ShowsDamage(r.Problem):
		return FaultDamaged
	}
	return ""
}

// marksDir has a file for each mark that format 6 has set in a repository from before a restore. The name is the ID
// of the backup, followed by the kind of the mark.
const marksDir = "kelp-marks"

// Marks are the fields with which format 6 has ordered and kept backups. Later formats decide by the
// stamps. They store Diverged, and Follows, which places a backup after those without a stamp.
type Marks struct {
	// Follows has the short IDs of the volume's earlier backups with a later time. The clock was set back then.
	Follows []string `json:"follows,omitempty"`
	// BeforeLoss is set if later backups lack most of its data.
	BeforeLoss bool `json:"beforeLoss,omitempty"`
	// Diverged is set if the volume may lack its writes. The leader stores it, because the later backups that show
	// this may not exist yet, or may expire.
	Diverged bool `json:"diverged,omitempty"`
	// Undated is set together with Diverged if a recovery has taken another copy on the basis of doubtful dates.
	Undated bool `json:"undated,omitempty"`
	// LossEnded and DivergenceEnded overrule the files in marksDir. They also end the warning of a backup that
	// the claim has got back, before the next backup can show that.
	LossEnded       bool `json:"lossEnded,omitempty"`
	DivergenceEnded bool `json:"divergenceEnded,omitempty"`
}

// SetDiverged stores or ends the mark Diverged.
func (m *Marks) SetDiverged(diverged bool) {
	m.Diverged = diverged
	m.DivergenceEnded = !diverged
	m.Undated = false
}

// Release lets the backup expire with its snapshot. It also ends the marks, so that no file in marksDir sets them again.
func (b *Backup) Release() {
	b.Released = true
	b.Marks = Marks{Follows: b.Follows, LossEnded: true, DivergenceEnded: true}
}

// Recall adds the marks that a repository stores for the backup, unless they have ended.
func (m *Marks) Recall(stored Marks) {
	if stored.BeforeLoss && !m.LossEnded {
		m.BeforeLoss = true
	}
	if stored.Diverged && !m.Diverged && !m.DivergenceEnded {
		m.Diverged = true
		m.Undated = stored.Undated
	}
}

// ReadMarks returns the marks in the files of a repository, by the IDs of the backups.
func ReadMarks(ctx context.Context, files Store) (map[string]Marks, error) {
	found := map[string]Marks{}
	err := files.List(ctx, marksDir, func(name string, _ int64) error {
		id, kind, _ := strings.Cut(strings.TrimPrefix(name, marksDir+"/"), ".")
		marks := found[id]
		marks.Recall(Marks{BeforeLoss: kind == "before-loss", Diverged: kind != "before-loss", Undated: kind == "undated"})
		found[id] = marks
		return nil
	})
	return found, err
}

// maxFollows limits Marks.Follows.
const maxFollows = 20

// DatedAfter returns the field Follows of a new backup with a date. The list starts with the newest.
func DatedAfter(backups []Stored, date time.Time) (ids []string) {
	for _, b := range backups {
		if b.Time.After(date) && len(ids) < maxFollows {
			ids = append(ids, shortID(b.ID))
		}
	}
	return ids
}

func shortID(id string) string { return id[:min(len(id), 8)] }

func (m Marks) namesAsEarlier(id string) bool { return slices.Contains(m.Follows, shortID(id)) }

// mayAlternateWith reports whether the stamps cannot order two backups. During the upgrade to format 7, backups with
// and without stamps could alternate, but not across a restore of the cluster.
func (b *Stored) mayAlternateWith(other *Stored) bool {
	if b.Repository.Epoch == other.Repository.Epoch {
		return len(b.Stamp) == 0 || len(other.Stamp) == 0
	}
	return len(b.Stamp) == 0 && len(other.Stamp) == 0
}

// adaptStamps lets a backup without a stamp descend from the backup before it. The list starts with the newest.
func adaptStamps(backups []Stored) {
	var earlier descent.Stamp
	for i, b := range slices.Backward(backups) {
		if len(b.Stamp) == 0 && len(earlier) > 0 {
			backups[i].Stamp = earlier.Advance("", 0)
		}
		if !b.held {
			earlier = backups[i].Stamp
		}
	}
}

// date proposes the place of a backup among backups that no record orders. Before format 6, only the last backup in
// its repository shows that the clock was ahead.
func (b Stored) date() time.Time {
	last := b.Repository.Backups[len(b.Repository.Backups)-1]
	isOrdered := len(last.Stamp) > 0 || len(last.Follows) > 0
	if !isOrdered && last.Time.Before(b.Time) {
		return last.Time
	}
	return b.Time
}

// adaptLosses turns the mark BeforeLoss into the field Shrunk of the later backups. The list starts with the newest.
func adaptLosses(backups []Stored) {
	for i, full := range backups {
		if !full.BeforeLoss {
			continue
		}
		for j, later := range backups[:i] {
			if len(later.Stamp) == 0 && later.Descent().LostMostOf(full.Descent()) {
				backups[j].Shrunk = true
			}
		}
	}
}
