package volumes

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// Rescue is a volume, and the newest backup that outlasts its node.
type Rescue struct {
	Volume
	Backup repository.Stored
	Err    error // why there is no such backup
}

// Rescues returns the volumes by node, without those that are deleted with their pod.
func (c *Cluster) Rescues(ctx context.Context) (map[string][]Rescue, error) {
	volumes, err := c.Volumes(ctx)
	if err != nil {
		return nil, err
	}
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return nil, err
	}
	byNode := map[string][]Rescue{}
	for _, v := range slices.DeleteFunc(volumes, Volume.Ephemeral) {
		r := Rescue{Volume: v}
		r.Backup, r.Err = c.chooseElsewhere(ctx, repository.BackupsOf(all, func(x repository.Record) bool { return x.Volume == v.PV.Name }), v.Node())
		byNode[v.Node()] = append(byNode[v.Node()], r)
	}
	return byNode, ctx.Err()
}

// chooseElsewhere returns the newest backup that is not on the disk of a node.
func (c *Cluster) chooseElsewhere(ctx context.Context, backups []repository.Stored, node string) (repository.Stored, error) {
	elsewhere := slices.DeleteFunc(slices.Clone(backups), func(b repository.Stored) bool {
		return b.Repository.Location.Server == node && !b.Repository.Location.InBucket()
	})
	if len(elsewhere) == 0 && len(backups) > 0 {
		return repository.Stored{}, fmt.Errorf("its only backups are on %s itself", node)
	}
	return c.choose(ctx, elsewhere, "")
}

// RescueTarget returns the node for the volumes of a lost one, unless the user has named it. They stay
// together, because a pod may use several. So it prefers the target of an interrupted command.
func (c *Cluster) RescueTarget(ctx context.Context, lost, named string) (string, error) {
	operations, err := c.Operations.List(ctx)
	if err != nil {
		return "", err
	}
	for _, op := range operations {
		if !isRescue(op, lost) || op.Error != "" {
			continue
		}
		earlier, err := c.Kube.CoreV1().Nodes().Get(ctx, op.Transfer.Target, metav1.GetOptions{})
		if err == nil && IsReady(earlier) {
			named = cmp.Or(named, earlier.Name)
		}
	}
	volumes, err := c.Volumes(ctx)
	if err != nil {
		return "", err
	}
	return c.place(ctx, named, lost, volumes)
}

func isRescue(op operation.Operation, node string) bool {
	return op.Transfer != nil && op.Transfer.Lost && op.Transfer.Source == node
}

// RestoreElsewhere restores volumes of a lost node on the target. It joins restores that run already.
func (c *Cluster) RestoreElsewhere(ctx context.Context, list []Rescue, target string, show progress.Func) (results []Result) {
	var begun []operation.Operation
	for _, r := range list {
		op, err := c.beginRescue(ctx, r, target)
		if err != nil {
			results = append(results, Result{Claim: r.Name(), Err: err})
			continue
		}
		begun = append(begun, op)
	}
	for _, op := range begun {
		results = append(results, c.result(ctx, op, nil, func(u progress.Update) { show.Stepf("%s: %s", op.Transfer.Claim, u) }))
	}
	return results
}

// beginRescue reads the volume and its node again, because a question can wait for hours.
func (c *Cluster) beginRescue(ctx context.Context, r Rescue, target string) (operation.Operation, error) {
	v, err := c.volumeOf(ctx, r.Name())
	if err != nil {
		return operation.Operation{}, err
	}
	t, err := c.requestedTransferOf(ctx, v)
	if err != nil {
		return operation.Operation{}, err
	}
	if !t.Lost || t.Source != r.Node() || t.Volume != r.PV.Name {
		return operation.Operation{}, fmt.Errorf("its volume is no longer lost: it is on node %s", t.Source)
	}
	t.Target, t.Repository, t.Backup = target, r.Backup.Repository.Name, r.Backup.Backup
	t.AddNote(c.ephemeralNote(ctx, target))
	return c.begin(ctx, operation.Restore, t)
}

// requestedTransferOf is TransferOf for a user's request, which also does without a node that was
// declared lost. A recovery must not: the declaration in a snapshot can be outdated.
func (c *Cluster) requestedTransferOf(ctx context.Context, v Volume) (operation.Transfer, error) {
	t, err := c.TransferOf(ctx, v)
	if err == nil {
		t.Lost, err = c.goneOrLost(ctx, v.Node())
	}
	return t, err
}

// goneOrLost reports whether a machine has left the cluster, or was declared lost and has not returned.
func (c *Cluster) goneOrLost(ctx context.Context, name string) (bool, error) {
	if gone, err := c.Gone(ctx, name); gone || err != nil {
		return gone, err
	}
	node, err := c.Kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil && machines.IsLost(node) && !IsReady(node), err
}
