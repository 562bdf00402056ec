package namespace

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// setVolume records the plan for a claim, and says where its data comes from.
func (r *run) setVolume(it *item, v *volume) {
	it.volume = v
	lost := v.action == fail && errors.Is(v.Err, planning.ErrNoData)
	switch {
	case v.action == nothing:
		return
	case lost && r.AllowEmpty && it.uid == "":
		v.action = startEmpty
		it.note("it starts empty: %v", v.Err)
	case lost:
		v.Err = fmt.Errorf("%w; to start empty, delete the pending claim and repeat the restore with --allow-empty-volumes", v.Err)
	case v.action == rebind:
		it.note("PersistentVolume %s still exists, and keeps its current data", v.PV.Name)
	case v.action == recreate:
		it.note("PersistentVolume %s is created again for the same storage, whose data kelp has not checked", v.PV.Name)
	case v.action == fail:
	default:
		it.noteRefill(v.plan)
	}
	if it.outcome == Unchanged {
		it.outcome = Created
	}
}

// noteRefill says where the data of a claim comes from, and what that passes over or deletes.
func (it *item) noteRefill(p planning.Plan) {
	switch c := p.Taken; c.Kind {
	case "":
		it.note("an earlier restore is still filling its volume")
	case copies.Backup:
		it.note("data from %s, backed up at %s", c.Backup.Set, c.Time.UTC().Format(time.RFC3339))
		if caveat := c.Backup.Caveat(); caveat != "" {
			it.note("the backup is %s", caveat)
		}
	case copies.Trash:
		it.note("data from the trash of node %s, with all writes until %s", c.Node, c.Time.UTC().Format(time.RFC3339))
	default:
		it.note("data from %s", c)
	}
	for _, text := range p.Notes() {
		it.note("%s", text)
	}
}

// noteUnclaimed names the data of claims that are newer than the snapshot.
func (r *run) noteUnclaimed(list []copies.Copy) {
	for _, c := range list {
		_, name, _ := strings.Cut(c.Claim, "/")
		saved := r.byRef[objects.Ref{Resource: claims, Namespace: r.Namespace, Name: name}]
		if saved == nil || saved.volume == nil {
			r.items[0].note("claim %s gets no data from the snapshot, but has %s", printable.Line(c.Claim), c.Offer())
		}
	}
}

// noteUnused names the data that claims with a volume lack. The restore leaves those as they are.
func (r *run) noteUnused(list []copies.Copy) {
	for _, c := range list {
		r.items[0].note("claim %s keeps its data, which can lack writes of %s", printable.Line(c.Claim), c.Offer())
	}
}

// noteResult records how the refill of a claim has ended.
func (it *item) noteResult(result planning.Result) {
	it.volume.Err = result.Err
	if result.From == copies.Directory && it.volume.plan.Taken.Kind != copies.Directory {
		it.note("node %s still had the directory, so its data was kept instead", result.Node)
	}
	said := strings.Join(it.notes, "; ")
	for text := range strings.SplitSeq(result.Note, "; ") {
		if !strings.Contains(said, text) {
			it.note("%s", text)
		}
	}
}
