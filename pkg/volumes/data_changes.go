package volumes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// DataChange is a finished restore, undelete, import or move.
type DataChange struct {
	ID    string
	Claim string // namespace/name
	// Began is when it was requested, which is before it stopped the pods. Time is its end.
	Began, Time time.Time
	// Action is restore, undelete, import or move. From is the node that a move has left.
	Action, From string
	// WasFailing is set if the application did not work before it.
	WasFailing bool
	// FromDir is the directory that a move has left, as --dir names it, or "" if that has not changed.
	FromDir string
	// Text follows the name of the claim, and says where the data came from.
	Text string
	// Replaced is set if the claim had other data before.
	Replaced bool
}

// DataChanges returns the last two changes of each claim, for about a day. The oldest is first.
func DataChanges(ctx context.Context, documents *state.Store) ([]DataChange, error) {
	operations, err := operation.Store{Documents: documents}.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the operations on volumes: %w", err)
	}
	var list []DataChange
	for _, last := range operations {
		for _, op := range []*operation.Operation{last.Previous, &last} {
			if op != nil && changesData(*op) {
				list = append(list, dataChangeOf(*op))
			}
		}
	}
	slices.SortFunc(list, func(a, b DataChange) int { return a.Time.Compare(b.Time) })
	return list, nil
}

// changesData is false for a failover, which has a problem of its own.
func changesData(op operation.Operation) bool {
	t := op.Transfer
	if t == nil || op.Active() || op.Error != "" || t.Kept || t.Failover {
		return false
	}
	return slices.Contains([]operation.Kind{operation.Restore, operation.Undelete, operation.Import, operation.Move}, op.Kind)
}

func dataChangeOf(op operation.Operation) DataChange {
	t := op.Transfer
	c := DataChange{ID: op.ID, Claim: t.Claim, Began: op.Submitted, Time: op.Finished, Action: strings.ToLower(string(op.Kind))}
	c.WasFailing = t.WasFailing
	if op.Kind == operation.Move {
		c.From = t.Source
		if t.From().NodePath != t.To().NodePath {
			c.FromDir = cmp.Or(t.From().NodePath, volumedir.DefaultDir)
		}
		c.Text = fmt.Sprintf("was moved from %s to %s", t.From(), t.To())
		return c
	}
	c.Replaced = t.Source != "" && !t.Lost && !t.IfMissing && !t.IfEmpty
	dataTime := t.DataTime
	switch {
	case op.Kind == operation.Import:
		c.Text = "was filled with imported files"
	case t.Standby:
		c.Text = "was restored from its standby copy on node " + t.Target
	case t.Entry != "":
		c.Text = "was restored from the trash of node " + t.Target
	default:
		c.Text = "was restored from the backup " + t.Backup.Set
		dataTime = t.Backup.Time
	}
	if !dataTime.IsZero() {
		c.Text += ", with data from " + dataTime.UTC().Format(time.RFC3339)
	}
	return c
}
