package volumelist

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// Evidence is what is known about the stored backups of a volume.
type Evidence struct {
	// Checked is when the structure of the repository with the newest backup was last found valid.
	// All data that it had at DataChecked was read since.
	Checked     time.Time `json:"checked,omitzero"`
	DataChecked time.Time `json:"dataChecked,omitzero"`
	// LastFull is the backup from before the volume lost most of its data, if it has.
	LastFull *volumes.Backup `json:"lastFullBackup,omitempty"`
	// Recovered describes the copy that a recovery has taken, and those that it has passed over, for a day.
	Recovered []string `json:"recovered,omitempty"`
	// Deleted is set if the cluster has backups of the volume, but no claim.
	Deleted bool `json:"deleted,omitempty"`
}

// EvidenceOf returns the evidence for a volume with its backups, the newest first, and its last transfer.
func EvidenceOf(backups []repository.Stored, op operation.Operation, now time.Time) (e Evidence) {
	if len(backups) > 0 {
		checks := backups[0].Repository.Checks
		e.Checked, e.DataChecked = checks.Structure, checks.Data
	}
	if full, found := repository.LastFull(backups); found {
		e.LastFull = &full.Backup
	}
	succeeded := op.Transfer != nil && op.Error == "" && now.Sub(op.Finished) < operation.KeepFinished
	if succeeded && op.Transfer.Follows {
		e.Recovered = op.Transfer.PassedOver
	}
	if !succeeded || !op.Transfer.Recovery {
		return e
	}
	switch t := op.Transfer; {
	case t.Kept && t.InPlace():
		return e
	case t.Kept:
		e.Recovered = []string{"was recovered from the directory that node " + t.Target + " still had"}
	case t.Standby:
		e.Recovered = []string{fmt.Sprintf("was recovered from its standby copy on node %s, with data from %s", t.Target, t.DataTime.UTC().Format(time.RFC3339))}
	case t.Entry != "":
		e.Recovered = []string{fmt.Sprintf("was recovered from the trash of node %s, with data from %s", t.Target, t.DataTime.UTC().Format(time.RFC3339))}
	default:
		e.Recovered = []string{fmt.Sprintf("was recovered from %s, backed up at %s", t.Backup.Set, t.Backup.Time.UTC().Format(time.RFC3339))}
	}
	e.Recovered = append(e.Recovered, op.Transfer.PassedOver...)
	return e
}

// WithDeleted adds the volumes that have only backups to the result of List.
func (c Lister) WithDeleted(ctx context.Context, list []Status) ([]Status, error) {
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return nil, err
	}
	existing, err := c.Volumes(ctx)
	if err != nil {
		return nil, err
	}
	shown := map[string]bool{}
	for _, s := range list {
		shown[s.Volume] = true
	}
	for _, v := range existing {
		shown[v.Shape().FirstName(v.PV.Name)] = true
	}
	for _, b := range repository.BackupsOf(all, func(r repository.Record) bool { return !shown[r.Volume] }) {
		if r := b.Repository; !shown[r.Shape.FirstName(r.Volume)] {
			shown[r.Shape.FirstName(r.Volume)] = true
			e := Evidence{Checked: r.Checks.Structure, DataChecked: r.Checks.Data, Deleted: true}
			list = append(list, Status{Claim: r.Claim, Volume: r.Volume, Node: r.Shape.Node, Requested: r.Shape.Bytes, Used: b.Used, Last: &b.Backup, Evidence: e})
		}
	}
	return list, nil
}

// OldestChecks returns since when all volumes with a backup were checked. A time is zero if one never was.
func OldestChecks(list []Status) (structure, data time.Time) {
	list = slices.DeleteFunc(slices.Clone(list), func(s Status) bool { return s.Last == nil })
	if len(list) == 0 {
		return structure, data
	}
	return slices.MinFunc(list, func(a, b Status) int { return a.Checked.Compare(b.Checked) }).Checked,
		slices.MinFunc(list, func(a, b Status) int { return a.DataChecked.Compare(b.DataChecked) }).DataChecked
}
