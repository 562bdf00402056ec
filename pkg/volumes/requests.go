package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// RestoreRequest describes a restore. Claims are namespace/name.
type RestoreRequest struct {
	Claim    string
	Snapshot string // "" for the newest backup
	Node     string // "" for the node of the volume, or any if that is gone
	To       string // a claim without a volume that gets the data instead, or ""
	// Confirm is called before the data of a claim is replaced, and can refuse. It may be nil.
	Confirm func(Replacement) error
}

// Replacement describes data that a request is about to replace.
type Replacement struct {
	Claim, Node string
	With        time.Time // when the new data was backed up or deleted
}

// confirm asks whether a transfer may replace the data of its claim, if that has any.
func confirm(t operation.Transfer, ask func(Replacement) error, with time.Time) error {
	if ask == nil || t.Source == "" || t.Lost {
		return nil
	}
	return ask(Replacement{Claim: t.Claim, Node: t.Source, With: with})
}

// Result is how a restore or move has ended.
type Result struct {
	Claim, Node string
	Backup      Backup // of a restore
	Note        string // what is left to do, or ""
	Err         error
}

// Restore replaces the data of a claim with a backup. It creates the claim if that does not exist.
func (c *Cluster) Restore(ctx context.Context, r RestoreRequest, show progress.Func) Result {
	t, err := c.planRestore(ctx, r)
	if err == nil {
		err = confirm(t, r.Confirm, t.Backup.Time)
	}
	if err != nil {
		return Result{Claim: r.Claim, Err: err}
	}
	op, err := c.begin(ctx, operation.Restore, t)
	return c.result(ctx, op, err, show)
}

func (c *Cluster) planRestore(ctx context.Context, r RestoreRequest) (t operation.Transfer, err error) {
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return t, err
	}
	volumes, err := c.Volumes(ctx)
	if err != nil {
		return t, err
	}
	b, err := c.choose(ctx, repository.BackupsOf(all, func(x repository.Record) bool { return x.Claim == r.Claim }), r.Snapshot)
	if err != nil {
		return t, err
	}
	t, err = c.transferInto(ctx, volumes, r.Claim, r.To, b.Repository.Shape.Continuing(b.Repository.Volume))
	if err != nil {
		return t, err
	}
	t.Repository, t.Backup = b.Repository.Name, b.Backup
	t.Target, err = c.place(ctx, r.Node, t.Shape.Node, volumes)
	return t, err
}

// transferInto returns a transfer for a claim, or for the new claim to if that is set. A claim without a
// volume gets one with the shape.
func (c *Cluster) transferInto(ctx context.Context, volumes []Volume, claim, to string, s volumedir.Shape) (operation.Transfer, error) {
	if to != "" && to != claim { // a copy does not belong to the chart or the operator of the original
		claim, s.OfClaim, s.OfVolume = to, volumedir.Metadata{}, volumedir.Metadata{}
	}
	i := slices.IndexFunc(volumes, func(v Volume) bool { return v.Name() == claim })
	switch {
	case i < 0:
		return c.transferToNew(ctx, claim, s)
	case volumes[i].Claim.DeletionTimestamp != nil:
		return operation.Transfer{}, fmt.Errorf("claim %s is being deleted: delete the pods that use it, and try again when it is gone", claim)
	case to != "":
		return operation.Transfer{}, fmt.Errorf("claim %s has a volume already: choose another name", claim)
	}
	return c.requestedTransferOf(ctx, volumes[i])
}

// TransferOf returns a transfer for a claim that has a volume.
func (c *Cluster) TransferOf(ctx context.Context, v Volume) (t operation.Transfer, err error) {
	if v.Ephemeral() {
		return t, errors.New("the claim belongs to a pod, and would be deleted with it")
	}
	t = operation.Transfer{Claim: v.Name(), Volume: v.PV.Name, Directory: v.Directory(), Shape: v.Shape(), Source: v.Node(), SourcePath: v.Path()}
	t.Lost, err = c.Gone(ctx, v.Node())
	return t, err
}

// transferToNew returns a transfer for a claim that does not exist, or has no volume yet.
func (c *Cluster) transferToNew(ctx context.Context, claim string, s volumedir.Shape) (operation.Transfer, error) {
	namespace, name, _ := strings.Cut(claim, "/")
	t := operation.Transfer{Claim: claim, Volume: "pvc-" + string(uuid.NewUUID()), Shape: s}
	t.Directory = volumedir.Name(t.Volume, namespace, name)
	api := c.Kube.CoreV1().PersistentVolumeClaims(namespace)
	existing, err := api.Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		_, err = api.Create(ctx, t.NewClaim(), metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if apierrors.IsNotFound(err) {
			err = fmt.Errorf("%w: create it with kelp kubectl create namespace %s", err, namespace)
		}
	case err == nil && existing.Spec.VolumeName != "" && AwaitsOwnVolume(existing): // a recovery has reserved it
		t.Volume = existing.Spec.VolumeName
		t.Directory = volumedir.Name(t.Volume, namespace, name)
	case err == nil && existing.Spec.VolumeName != "":
		err = fmt.Errorf("claim %s is bound to %s, which is not a local volume: use --to with another name", claim, existing.Spec.VolumeName)
	}
	return t, err
}

// Move moves the volume of a claim to a node.
func (c *Cluster) Move(ctx context.Context, claim, node string, show progress.Func) Result {
	if op, err := c.Operations.Get(ctx, operation.TransferName(claim)); err == nil && op.Active() && op.Kind == operation.Move && op.Transfer.Target == node {
		return c.result(ctx, op, nil, show)
	}
	t, err := c.planMove(ctx, claim, node)
	if err != nil || t.Source == t.Target {
		return Result{Claim: claim, Node: node, Err: err}
	}
	op, err := c.begin(ctx, operation.Move, t)
	return c.result(ctx, op, err, show)
}

func (c *Cluster) planMove(ctx context.Context, claim, node string) (t operation.Transfer, err error) {
	v, err := c.volumeOf(ctx, claim)
	if err != nil {
		return t, err
	}
	t, err = c.TransferOf(ctx, v)
	if err != nil {
		return t, err
	}
	if t.Lost {
		return t, fmt.Errorf("its node %s %w: use kelp volume restore", t.Source, job.ErrGone)
	}
	t.Target, err = c.place(ctx, node, "", nil)
	return t, err
}

// begin submits a transfer. If the same one runs already, it returns that. A user's restore or
// undelete replaces a recovery that has not succeeded.
func (c *Cluster) begin(ctx context.Context, kind operation.Kind, t operation.Transfer) (operation.Operation, error) {
	op := operation.NewTransfer(kind, t)
	var busy operation.BusyError
	if err := c.Operations.Submit(ctx, op); !errors.As(err, &busy) {
		return op, err
	}
	switch other := busy.Running.Transfer; {
	case other.Recovery && kind != operation.Move && other.Reversible():
		if err := c.Cancel(ctx, t.Claim, nil); err != nil {
			return op, err
		}
		return op, c.Operations.Submit(ctx, op)
	case busy.Running.Kind == kind && other.Target == t.Target && other.Backup.ID == t.Backup.ID && other.Entry == t.Entry:
		return busy.Running, nil
	}
	return op, busy
}

func (c *Cluster) result(ctx context.Context, op operation.Operation, err error, show progress.Func) Result {
	if err == nil {
		op, err = c.wait(ctx, op, show)
	}
	return Result{Claim: op.Transfer.Claim, Node: op.Transfer.Target, Backup: op.Transfer.Backup, Note: op.Transfer.Note, Err: err}
}
