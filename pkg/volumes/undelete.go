package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// UndeleteRequest describes an undelete. Claims are namespace/name.
type UndeleteRequest struct {
	Claim string
	ID    string // of the entry, or "" for the newest one of the claim
	To    string // a claim without a volume that gets the data instead, or ""
	// Confirm is called before the data of a claim is replaced, and can refuse. It may be nil.
	Confirm func(Replacement) error
}

// Undelete makes an entry of the trash the volume of its claim, on the node that has it. The current
// data of the claim goes to the trash. Undelete creates the claim if that does not exist.
func (c *Cluster) Undelete(ctx context.Context, r UndeleteRequest, show progress.Func) Result {
	op, err := c.Operations.Get(ctx, operation.TransferName(cmp.Or(r.To, r.Claim)))
	if err == nil && op.Active() && op.Kind == operation.Undelete && slices.Contains([]string{"", op.Transfer.Entry}, r.ID) {
		return c.result(ctx, op, nil, show) // its entry has left the trash
	}
	t, entry, err := c.planUndelete(ctx, r)
	if err == nil {
		err = confirm(t, r.Confirm, entry.Deleted)
	}
	if err != nil {
		return Result{Claim: r.Claim, Err: err}
	}
	op, err = c.begin(ctx, operation.Undelete, t)
	return c.result(ctx, op, err, show)
}

func (c *Cluster) planUndelete(ctx context.Context, r UndeleteRequest) (operation.Transfer, Deleted, error) {
	trash, err := c.ListTrash(ctx, 0)
	if err != nil {
		return operation.Transfer{}, Deleted{}, err
	}
	volumes, err := c.Volumes(ctx)
	if err != nil {
		return operation.Transfer{}, Deleted{}, err
	}
	var current whereabouts
	if i := slices.IndexFunc(volumes, func(v Volume) bool { return v.Name() == r.Claim }); i >= 0 {
		current = whereabouts{node: volumes[i].Node(), directory: volumes[i].Directory()}
	}
	entry, err := chooseEntry(trash, r, current)
	if err != nil {
		return operation.Transfer{}, entry, err
	}
	t, err := c.transferInto(ctx, volumes, r.Claim, r.To, shapeOf(entry))
	t.Target, t.Entry = entry.Node, entry.ID
	if len(trash.Unknown) > 0 && r.ID == "" {
		t.Note = "a node that was not asked can have newer data: " + trash.Unknown[0].Error()
	}
	return t, entry, err
}

// whereabouts is where a claim has its volume now. It is zero without a volume.
type whereabouts struct{ node, directory string }

// chooseEntry returns the entry that a request means. Any node can list an entry for any claim. So
// among those of several nodes, the newest counts only if it is from the claim's node or volume, or if
// the other nodes report that the volume has left them.
func chooseEntry(trash Trash, r UndeleteRequest, current whereabouts) (Deleted, error) {
	entries := trash.Of(r.Claim)
	if r.ID != "" {
		// A damaged description has no claim.
		entries = slices.DeleteFunc(append(entries, trash.Of("")...), func(d Deleted) bool { return d.ID != r.ID })
	}
	if len(entries) == 0 {
		none := errors.New("the trash has no data of it: kelp volume list --deleted shows the trash, which data leaves when it expires or the disk fills up; kelp volume restore uses a backup")
		if r.ID != "" {
			none = fmt.Errorf("the trash has no data of it with the ID %q: kelp volume list --deleted shows the IDs", r.ID)
		}
		return Deleted{}, errors.Join(append([]error{none}, trash.Unknown...)...)
	}
	newest := entries[len(entries)-1]
	sameVolume := current.directory != "" && newest.Directory == current.directory
	if isUndisputed(newest.Node, entries) || sameVolume || newest.Node == current.node {
		return newest, nil
	}
	var choices []string
	for _, d := range entries {
		choices = append(choices, job.Reason(fmt.Sprintf("--id %s: %s at %s on node %s", d.ID, d.Reason, d.Deleted.UTC().Format(time.RFC3339), d.Node)))
	}
	return Deleted{}, fmt.Errorf("several nodes have data of it in their trash; choose one:\n%s", strings.Join(choices, "\n"))
}

// isUndisputed reports whether the newest entry of each other node is the source of a move.
func isUndisputed(node string, oldestFirst []Deleted) bool {
	last := map[string]volumedir.Reason{} // by node
	for _, d := range oldestFirst {
		last[d.Node] = d.Reason
	}
	for other, reason := range last {
		if other != node && reason != volumedir.VolumeMoved {
			return false
		}
	}
	return true
}

// shapeOf returns the shape of a new claim for an entry. That of a leader of format 3 has none.
func shapeOf(d Deleted) volumedir.Shape {
	if len(d.Shape.AccessModes) > 0 {
		return d.Shape
	}
	const gibibyte = 1 << 30
	return volumedir.Shape{
		Class: "local-path", Bytes: (max(d.Bytes, 0)/gibibyte + 1) * gibibyte, Policy: corev1.PersistentVolumeReclaimDelete,
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
	}
}
