package planning

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// checkRoom fails the plans whose backups and moves do not fit on their nodes. If a move does not fit and no pod
// needs it, the volume stays on the node that has the copy. spares reports whether the command recovers a claim.
func (c Planner) checkRoom(ctx context.Context, found volumes.Found, plans []Plan, spares func(claim string) bool) {
	total := map[string]int64{} // by node, so that one purge makes room for all plans
	for _, p := range plans {
		total[p.Node] += p.bytesToWrite()
	}
	granted := map[string]int64{}
	for i := range plans {
		p := &plans[i]
		need := p.bytesToWrite()
		if need == 0 || shortage(found, p.Node, granted[p.Node]+need) == 0 {
			granted[p.Node] += need
			continue
		}
		p.refuseForSpace(errFull(found, p.Node, total[p.Node]), c.adviseOnRoom(ctx, found, p.Node, total[p.Node], spares))
	}
}

// bytesToWrite returns the space that the plan needs on its node, as far as that is known. The node itself checks a node path.
func (p Plan) bytesToWrite() (bytes int64) {
	if !p.begins() {
		return 0
	}
	if p.Taken.Kind == copies.Backup && !volumedir.IsStaticName(p.transfer.Directory) && p.transfer.To().NodePath == "" {
		bytes = max(p.Taken.Backup.Used, 0)
	}
	for _, m := range p.Moves {
		bytes += max(m.bytes, 0)
	}
	return bytes
}

func (p *Plan) refuseForSpace(full error, advice string) {
	if p.Newer != nil && p.Newer.Kind != copies.Backup {
		full = fmt.Errorf("%w; --prefer newest needs no space, and takes %s", full, p.Newer)
	}
	full = fmt.Errorf("%w; %s", full, advice)
	switch {
	case len(p.Moves) == 0:
		p.Err = full
	case p.Moves[0].Needed:
		p.Err = fmt.Errorf("the claims of its pods must all be on node %s: %w", p.Node, full)
	default:
		p.transfer.AddNote(notMoved(p.Moves[0].NextMove, full).Error())
		p.Moves = nil
		p.Node = p.transfer.Target
	}
}

// shortage returns how many bytes a node lacks to store need more. A node that has not reported its space decides
// itself.
func shortage(f volumes.Found, node string, need int64) int64 {
	disk := f.Facts.Nodes[node].Disk
	if disk == nil || disk.Total == 0 {
		return 0
	}
	return max(need-(disk.Free-disk.Reserve), 0)
}

// errFull returns the error for a node with a shortage.
func errFull(f volumes.Found, node string, need int64) error {
	disk := f.Facts.Nodes[node].Disk
	return fmt.Errorf("not enough disk space on node %s: %s free, %s needed, and %s must stay free (%w)",
		node, printable.Size(disk.Free), printable.Size(need), printable.Size(disk.Reserve), unix.ENOSPC)
}

// adviseOnRoom says how to make room for need bytes on a node. It proposes only entries of the trash that would
// expire in time anyway.
func (c Planner) adviseOnRoom(ctx context.Context, found volumes.Found, node string, need int64, spares func(claim string) bool) string {
	judged, _ := retention.For(c.Cluster).Judge(ctx, found, 0) // without fates, it proposes no entry
	fates := judged.Fates()
	entries := enoughToFree(shortage(found, node, need), dispensableOn(found, node, spares), func(d volumes.Deleted) bool {
		return fates[copies.ID{Kind: copies.Trash, Node: node, Name: d.ID}].IsDispensable()
	})
	if len(entries) == 0 {
		return "free some space there: kelp volume list --deleted shows the trash"
	}
	return describePurge(entries)
}

// dispensableOn returns the entries in the trash of a node that kelp may propose for a purge: spare copies first,
// and then the oldest. It omits each entry that a claim may be waiting for.
func dispensableOn(f volumes.Found, node string, spares func(claim string) bool) []volumes.Deleted {
	uses := map[string]int{} // kelp volume purge --id deletes the entries with that ID on all nodes
	for _, n := range f.Facts.Nodes {
		for _, d := range n.Trash {
			uses[d.ID]++
		}
	}
	var spare, others []volumes.Deleted
	for _, d := range f.Facts.Nodes[node].Trash {
		exists := f.Facts.ClaimsByName[d.Claim] != nil
		isAtHand := slices.ContainsFunc(f.Of(d.Claim), func(c copies.Copy) bool { return c.State == copies.InUse })
		switch {
		case !d.Expendable(), d.NodePath != "", spares(d.Claim), uses[d.ID] > 1:
		case exists && (!isAtHand || d.Reason == volumedir.ClaimDeleted):
		case d.IsSuperseded():
			spare = append(spare, d)
		default:
			others = append(others, d)
		}
	}
	byAge := func(a, b volumes.Deleted) int { return a.Deleted.Compare(b.Deleted) }
	slices.SortStableFunc(spare, byAge)
	slices.SortStableFunc(others, byAge)
	return append(spare, others...)
}

// enoughToFree returns the first candidates that may go and that free some bytes together, without those that are
// not needed for this. It returns nil if all of them are not enough.
func enoughToFree(bytes int64, candidates []volumes.Deleted, mayGo func(volumes.Deleted) bool) []volumes.Deleted {
	var chosen []volumes.Deleted
	for _, d := range candidates {
		if bytes <= 0 || !mayGo(d) {
			continue
		}
		if d.Bytes < 0 { // too large to measure in time
			return []volumes.Deleted{d}
		}
		chosen = append(chosen, d)
		bytes -= d.Bytes
	}
	if bytes > 0 {
		return nil
	}
	for i, d := range slices.Backward(chosen) {
		if bytes+d.Bytes <= 0 {
			bytes += d.Bytes
			chosen = slices.Delete(chosen, i, i+1)
		}
	}
	return chosen
}

// describePurge says what a purge of some entries deletes, and ends with its commands. These contain only IDs,
// which entriesOf has checked.
func describePurge(entries []volumes.Deleted) string {
	var names, commands []string
	backups := ""
	for _, d := range entries {
		claim := cmp.Or(d.Claim, "an unknown claim")
		names = append(names, job.Reason(fmt.Sprintf("%s (%s at %s)", claim, d.Reason, d.Deleted.UTC().Format(time.RFC3339))))
		commands = append(commands, "kelp volume purge --id "+d.ID)
		if d.Reason == volumedir.ClaimDeleted {
			backups = ", which also lets the backups of a deleted claim expire"
		}
	}
	return fmt.Sprintf("to make room, you can delete the former data of %s from the trash for good%s: %s",
		strings.Join(names, " and "), backups, strings.Join(commands, " && "))
}
