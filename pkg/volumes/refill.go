package volumes

import (
	"context"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// ErrNoData reports a deleted volume that kelp cannot bring back.
var ErrNoData = errors.New("its volume was deleted, and is neither in a backup nor in the trash")

// Refill is how a deleted volume gets its data back, under its former name.
type Refill struct {
	// PV is created when the data is there. The caller sets the UID of the new claim in it.
	PV *corev1.PersistentVolume
	// Backup is the source. Without an ID, Trash is.
	Backup Backup
	// Trash has the data from the time of the deletion, if it has an ID.
	Trash Deleted
	Err   error

	kind     operation.Kind
	transfer operation.Transfer
}

// PlanRefills finds the data for deleted PersistentVolumes. Snapshot is the name of the set to prefer.
func (c *Cluster) PlanRefills(ctx context.Context, pvs []*corev1.PersistentVolume, snapshot string) ([]Refill, error) {
	if len(pvs) == 0 {
		return nil, nil
	}
	records, err := c.Repositories.List(ctx)
	if err != nil {
		return nil, err
	}
	trash, err := c.ListTrash(ctx, 0)
	if err != nil {
		return nil, err
	}
	running, err := c.Operations.List(ctx) // after the trash, from which they take entries
	if err != nil {
		return nil, err
	}
	existing, err := c.Volumes(ctx)
	if err != nil {
		return nil, err
	}
	var list []Refill
	for _, pv := range pvs {
		backups, err := c.reachableBackups(ctx, records, pv.Name)
		if err != nil {
			return nil, err
		}
		r := chooseRefill(pv, snapshot, backups, trash)
		switch op := running[operation.TransferName(r.transfer.Claim)]; {
		case op.Active() && op.Transfer.Volume == pv.Name:
			r = Refill{PV: pv, Backup: op.Transfer.Backup, Trash: r.Trash, kind: op.Kind, transfer: *op.Transfer}
		case r.kind == operation.Restore:
			r.transfer.Target, r.Err = c.place(ctx, "", volumedir.NodeOf(pv), existing)
		}
		list = append(list, r)
	}
	return list, nil
}

// reachableBackups returns the backups of a PersistentVolume that were not lost with a server.
func (c *Cluster) reachableBackups(ctx context.Context, records map[string]repository.Record, pv string) (list []repository.Stored, err error) {
	for _, b := range repository.BackupsOf(records, func(r repository.Record) bool { return r.Volume == pv }) {
		gone, err := c.GoneWithServer(ctx, b.Repository.Location)
		if err != nil {
			return nil, err
		}
		if !gone {
			list = append(list, b)
		}
	}
	return list, nil
}

// chooseRefill prefers the backup in the snapshot, then the trash, then the newest backup. A damaged
// repository is the last resort. Data of another volume whose claim had the same name does not count.
func chooseRefill(pv *corev1.PersistentVolume, snapshot string, newestFirst []repository.Stored, trash Trash) Refill {
	if !isLocal(pv) {
		return Refill{PV: pv, Err: ErrNoData}
	}
	r := Refill{PV: pv, transfer: operation.Transfer{
		Claim: pv.Spec.ClaimRef.Namespace + "/" + pv.Spec.ClaimRef.Name, Volume: pv.Name,
		Directory: Volume{PV: pv}.Directory(), Shape: volumedir.ShapeOf(pv), IfMissing: true,
	}}
	t := &r.transfer
	r.Trash = lastDeletion(trash, t.Directory, volumedir.NodeOf(pv))
	intact := slices.DeleteFunc(slices.Clone(newestFirst), func(b repository.Stored) bool { return b.Repository.Problem != "" })
	i := slices.IndexFunc(intact, func(b repository.Stored) bool { return b.Set == snapshot })
	switch {
	case i < 0 && r.Trash.ID != "":
		r.kind, t.Entry, t.Target = operation.Undelete, r.Trash.ID, r.Trash.Node
	case len(newestFirst) > 0:
		b := append(intact, newestFirst...)[max(i, 0)]
		r.kind, r.Backup, t.Backup, t.Repository = operation.Restore, b.Backup, b.Backup, b.Repository.Name
	default:
		r.Err = errors.Join(append([]error{ErrNoData}, trash.Unknown...)...)
	}
	return r
}

// lastDeletion returns the newest entry of a deleted directory. Any node can list one, so that of another
// node counts only if the volume's node reports that the volume has left it.
func lastDeletion(trash Trash, directory, node string) (last Deleted) {
	moved := false
	for _, d := range trash.Entries {
		trusted := d.Node == node || moved
		switch {
		case d.Directory != directory || !trusted:
		case d.Reason == volumedir.VolumeMoved:
			moved = true
		case d.Reason != volumedir.DataReplaced:
			last = d
		}
	}
	return last
}

// Refill runs planned refills, and returns a result for each. Their claims must exist, and name the
// PersistentVolumes. It replaces no directory.
func (c *Cluster) Refill(ctx context.Context, list []Refill, show progress.Func) []Result {
	begun, results := make([]operation.Operation, len(list)), make([]Result, len(list))
	for i, r := range list {
		r.transfer.Saved = r.PV
		begun[i], results[i].Err = c.begin(ctx, r.kind, r.transfer)
	}
	for i, op := range begun {
		err := results[i].Err
		if err == nil {
			op, err = c.wait(ctx, op, func(u progress.Update) { show.Stepf("%s: %s", list[i].transfer.Claim, u) })
		}
		t := op.Transfer
		if t.Kept {
			t.AddNote("node " + t.Target + " still had the directory, so its data was kept instead")
		}
		results[i] = Result{Claim: t.Claim, Node: t.Target, Backup: t.Backup, Note: t.Note, Err: err}
	}
	return results
}
