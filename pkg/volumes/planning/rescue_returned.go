package planning

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// SetAside moves the directories of a returned node to its trash if their volumes are now on other
// nodes. They stay there until a person deletes them. It tells where each one is kept.
func (c Planner) SetAside(ctx context.Context, node string, tell func(message string)) error {
	return c.setAside(ctx, node, func(string) bool { return true }, tell)
}

// SetAsideOne is SetAside for the directory with a name.
func (c Planner) SetAsideOne(ctx context.Context, node, directory string, tell func(message string)) error {
	return c.setAside(ctx, node, func(name string) bool { return name == directory }, tell)
}

func (c Planner) setAside(ctx context.Context, node string, wanted func(directory string) bool, tell func(message string)) error {
	operations, err := c.Operations.List(ctx) // first, because they change the volumes
	if err != nil {
		return err
	}
	for _, op := range operations {
		if op.Active() && isRescue(op, node) && wanted(op.Transfer.Directory) {
			return fmt.Errorf("claim %s is being restored", op.Transfer.Claim)
		}
	}
	claimed, err := c.Volumes(ctx)
	if err != nil {
		return err
	}
	claimed = slices.DeleteFunc(claimed, func(v volumes.Volume) bool { return v.Node() == node || !wanted(v.Directory()) })
	if len(claimed) == 0 {
		return nil
	}
	paths, err := c.directoriesOn(ctx, node)
	if err != nil {
		return err
	}
	for _, v := range claimed {
		path, found := paths[v.Directory()]
		if !found {
			continue
		}
		if op := operations[operation.TransferName(v.Name())]; op.Active() {
			return operation.BusyError{Running: op}
		}
		if err := c.checkUndone(ctx, v, node); err != nil {
			return err
		}
		origin := volumedir.Origin{Claim: v.Name(), Reason: volumedir.NodeLost, Shape: v.Shape()}
		switch err := c.moveToTrash(ctx, node, path, origin); {
		case job.IsFailure(err):
			tell(fmt.Sprintf("the node's data of claim %s stays in %s: %v", v.Name(), job.Reason(path), err))
		case err != nil:
			return err
		default:
			tell(fmt.Sprintf("the node's data of claim %s is in its trash until you purge it: see kelp volume list --deleted", v.Name()))
		}
	}
	return nil
}

// checkUndone returns an error while the directory of a volume on a node can have the data of a transfer that
// was undone.
func (c Planner) checkUndone(ctx context.Context, v volumes.Volume, node string) error {
	pending, err := c.Operations.AwaitsUndo(ctx, node, v.Directory())
	if pending {
		return fmt.Errorf("node %s has not undone an interrupted operation of claim %s yet", node, v.Name())
	}
	return err
}

// directoriesOn returns the paths of the volumes that a node has on its disk, by their names.
func (c Planner) directoriesOn(ctx context.Context, node string) (map[string]string, error) {
	found, err := c.InventoryOf(ctx, node)
	if err != nil {
		return nil, err
	}
	paths := map[string]string{}
	for _, v := range found.Volumes {
		if v.State == volumedir.Present {
			paths[filepath.Base(v.Path)] = v.Path
		}
	}
	return paths, nil
}

func (c Planner) moveToTrash(ctx context.Context, node, path string, origin volumedir.Origin) error {
	targets := []job.Target{{Directory: filepath.Base(path), Path: path}}
	r, err := c.Jobs.Run(ctx, node, job.Job{Kind: job.Users, Targets: targets}, nil)
	if err != nil {
		return err
	}
	if r.InUse != "" {
		return errors.New(job.Reason(r.InUse))
	}
	_, err = c.Jobs.Run(ctx, node, job.Job{Kind: job.Remove, Targets: targets, Origin: origin}, nil)
	return err
}

// KeepRival moves a directory that a restore of the cluster has taken from the claim of a volume to the trash
// of its node. It stays there with a warning until a person chooses or purges it.
func (c Planner) KeepRival(ctx context.Context, f volumes.Found, v volumes.Volume, rival copies.Copy) error {
	if err := c.checkUndone(ctx, v, rival.Node); err != nil {
		return err
	}
	origin := volumedir.Origin{Claim: v.Name(), Reason: volumedir.NodeLost, Shape: v.Shape(), Diverged: true, Forgotten: true}
	if filepath.Base(rival.Path) != v.Directory() {
		origin.Shape = shapeFor(f, rival)
	}
	return c.moveToTrash(ctx, rival.Node, rival.Path, origin)
}
