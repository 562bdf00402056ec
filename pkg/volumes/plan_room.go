package volumes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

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

// makeRoom names the entries that must leave the trash for the backups and the moves of the plans, or fails the
// plans that do not fit. It never names one of a claim for which spares is true.
func (f Found) makeRoom(plans []Plan, spares func(claim string) bool) {
	rooms := map[string]*copies.Room{}
	for i := range plans {
		p := &plans[i]
		if !p.begins() {
			continue
		}
		if rooms[p.Node] == nil {
			rooms[p.Node] = f.roomOn(p.Node, spares)
		}
		p.Err = f.reserve(p, rooms[p.Node])
	}
	for i := range plans {
		p := &plans[i]
		if !p.begins() {
			continue
		}
		var order job.Room
		if room := rooms[p.Node]; room != nil {
			order = orderOf(room)
		}
		if p.Taken.Kind == copies.Backup {
			p.transfer.Room = order
		}
		for _, m := range p.Moves {
			m.Room = order
			p.transfer.Then = append(p.transfer.Then, m.NextMove)
		}
	}
}

// roomOn returns the room of a node. It also spares each claim whose directory is missing or out of reach,
// because the trash can have its last copy. It spares the former data that kelp keeps for a claim that was created
// again.
func (f Found) roomOn(node string, spares func(claim string) bool) *copies.Room {
	formers := f.FormerVolumes()
	listed := f.facts.Nodes[node]
	listed.Trash = slices.DeleteFunc(slices.Clone(listed.Trash), func(d Deleted) bool {
		return slices.ContainsFunc(formers[d.Claim], func(former copies.Former) bool { return former.Kept && former.Entry.ID == d.ID })
	})
	return copies.RoomOn(node, listed, func(claim string) bool {
		_, exists := f.volumeOf(claim)
		isAtHand := slices.ContainsFunc(f.Of(claim), func(c copies.Copy) bool { return c.State == copies.InUse })
		needsCopy := exists && !isAtHand
		return needsCopy || spares(claim)
	})
}

// reserve takes the space for a plan from the room of its node. If a move does not fit and no pod needs it, the
// volume stays on the node that has the copy.
func (f Found) reserve(p *Plan, room *copies.Room) error {
	restores := p.Taken.Kind == copies.Backup && !volumedir.IsStaticName(p.transfer.Directory)
	if !restores && len(p.Moves) == 0 {
		return nil
	}
	var bytes int64
	if restores {
		bytes = p.Taken.Backup.Used
	}
	for _, m := range p.Moves {
		bytes += max(m.bytes, 0)
	}
	var err error
	p.Purges, err = room.Reserve(bytes)
	err = p.explainFull(err)
	if err == nil || len(p.Moves) == 0 {
		return err
	}
	if p.Moves[0].Needed {
		return fmt.Errorf("the claims of its pods must all be on node %s: %w", p.Node, err)
	}
	p.transfer.AddNote(notMoved(p.Moves[0].NextMove, err).Error())
	p.Moves = nil
	p.Node = p.transfer.Target
	return nil
}

func orderOf(room *copies.Room) job.Room {
	order := job.Room{Bytes: room.Need}
	for _, d := range room.Purges {
		order.IDs = append(order.IDs, d.ID)
	}
	return order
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
