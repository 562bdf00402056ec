package volumes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Plan is how a claim gets data back.
type Plan struct {
	Claim string // namespace/name
	// Volume is the name of its PersistentVolume. It is set for the volumes of lost nodes.
	Volume string
	// Choice is empty if there is no copy to take, or if the transfer runs already.
	copies.Choice
	// Node gets the volume.
	Node string
	// Replaces is the node on which the current data of the claim goes to the trash, or "".
	Replaces string
	// Purges are the entries of other claims that the node deletes to make room.
	Purges []Deleted
	Err    error

	transfer operation.Transfer
	running  operation.Operation // that an interrupted command has left
}

// Questions lets a command ask its user. Its functions may be nil.
type Questions struct {
	// TakeNewest is called with the plans that pass over a newer copy, and reports whether to take those.
	TakeNewest func([]Plan) (bool, error)
	// Confirm is called with the plans that replace or delete data, and can refuse.
	Confirm func([]Plan) error
}

// decide returns the plans for a preference. Without one, the user can choose the newest copies.
func (q Questions) decide(prefer copies.Preference, plan func(copies.Preference) ([]Plan, error)) ([]Plan, error) {
	plans, err := plan(prefer)
	older := slices.DeleteFunc(slices.Clone(plans), func(p Plan) bool { return p.Newer == nil })
	if err != nil || prefer != "" || len(older) == 0 || q.TakeNewest == nil {
		return plans, err
	}
	newest, err := q.TakeNewest(older)
	if err != nil || !newest {
		return plans, err
	}
	return plan(copies.PreferNewest)
}

func (q Questions) confirm(plans []Plan) error {
	harmless := func(p Plan) bool {
		keepsAll := p.Replaces == "" && len(p.Purges) == 0
		return keepsAll || p.Err != nil
	}
	plans = slices.DeleteFunc(slices.Clone(plans), harmless)
	if len(plans) == 0 || q.Confirm == nil {
		return nil
	}
	return q.Confirm(plans)
}

// Resumes reports whether the plan only waits for a transfer that an earlier command has begun.
func (p Plan) Resumes() bool { return p.running.ID != "" }

// resume returns the plan that waits for an operation.
func resume(op operation.Operation) Plan {
	return Plan{Claim: op.Transfer.Claim, Node: op.Transfer.Target, transfer: *op.Transfer, running: op}
}

// take completes the plan with a transfer that has the target for a backup.
func (p *Plan) take(t operation.Transfer) {
	t.Take(p.Choice)
	if t.Claim != p.Taken.Claim { // a copy in another claim starts a history of its own
		t.Origin = ""
	}
	p.transfer = t
	p.Node = cmp.Or(p.Node, t.Target)
	if !t.Lost {
		p.Replaces = t.Source
	}
}

// DescribePurges says what nodes delete to make room, or returns "".
func DescribePurges(entries []Deleted) string {
	var names []string
	for _, d := range entries {
		names = append(names, job.Reason(fmt.Sprintf("%s of %s (%s at %s)", d.ID, d.Claim, d.Reason, d.Deleted.UTC().Format(time.RFC3339))))
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("to make room, node %s deletes for good from its trash: %s", entries[0].Node, strings.Join(names, ", "))
}

// makeRoom names the entries that must leave the trash for the backups of the plans, or fails the plans
// that do not fit. It never names one of a claim for which spares is true.
func (f Found) makeRoom(plans []Plan, spares func(claim string) bool) {
	rooms := map[string]*copies.Room{}
	for i := range plans {
		p := &plans[i]
		target := p.transfer.Target
		if p.Err != nil || p.Taken.Kind != copies.Backup || volumedir.IsStaticName(p.transfer.Directory) {
			continue
		}
		if rooms[target] == nil {
			rooms[target] = copies.RoomOn(target, f.facts.Nodes[target], spares)
		}
		p.Err = f.checkSpares(*p)
		if p.Err != nil {
			continue
		}
		purges, err := rooms[target].Reserve(p.Taken.Backup.Used)
		p.Purges = purges
		p.Err = p.explainFull(err)
	}
	for i := range plans {
		if room := rooms[plans[i].transfer.Target]; room != nil && !plans[i].Resumes() {
			plans[i].transfer.Room = orderOf(room)
		}
	}
}

func orderOf(room *copies.Room) job.Room {
	order := job.Room{Bytes: room.Need}
	for _, d := range room.Purges {
		order.IDs = append(order.IDs, d.ID)
	}
	return order
}

// checkSpares returns an error if a node of format 4 has the newest data in its trash. It would delete that
// to make room.
func (f Found) checkSpares(p Plan) error {
	target := p.transfer.Target
	isOld := f.facts.Nodes[target].Disk == nil
	if isOld && p.Newer != nil && p.Newer.Kind == copies.Trash && p.Newer.Node == target {
		return fmt.Errorf("the version of kelp on node %s can delete newer data to make room: upgrade it, or take %s", target, p.Newer.Offer())
	}
	return nil
}

// explainFull adds the ways out to the error for a backup that does not fit.
func (p Plan) explainFull(full error) error {
	if full == nil {
		return nil
	}
	text := "kelp deletes no copy of a claim that it recovers"
	if p.Newer != nil && p.Newer.Kind != copies.Backup {
		text += "; --prefer newest needs no space, and takes " + p.Newer.String()
	}
	return fmt.Errorf("%w; %s; kelp volume list --deleted shows the trash, from which kelp volume undelete takes an entry, and kelp volume purge --id deletes one", full, text)
}
