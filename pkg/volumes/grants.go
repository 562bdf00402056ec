package volumes

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
)

const passwordField = "password"

var errDeleted = errors.New("the backup was deleted")

// DirectoryOf returns the snapshot directory of a server as a Location.
func DirectoryOf(cfg config.Config) (Location, error) {
	dir, err := filepath.Abs(cfg.SnapshotDir())
	return Location{Server: cfg.Node.Name, Path: dir}, err
}

// Get returns a record, which is zero if there is none.
func (s repositoryRecords) Get(ctx context.Context, name string) (repository, error) {
	return state.Get[repository](ctx, s.Documents, repository{Name: name}.document())
}

// Change changes the record of a repository that exists.
func (s repositoryRecords) Change(ctx context.Context, r repository, change func(*repository)) error {
	return state.Update(ctx, s.Documents, r.document(), func(now *repository) error {
		if now.Name == "" {
			return errDeleted
		}
		change(now)
		return nil
	})
}

// create records a new repository with a key of its own. The first job creates its files.
func (c *controller) create(ctx context.Context, r repository) (_ repository, err error) {
	r.Name, r.Epoch = r.Volume+"-"+newID(), c.epoch.ID
	if r.Password, err = c.Documents.Seal(r.document(), passwordField, []byte(rand.Text()+rand.Text())); err != nil {
		return r, err
	}
	return r, state.Update(ctx, c.Documents, r.document(), func(now *repository) error {
		*now = r
		return nil
	})
}

// reach returns a location with a server that can serve it now.
func (c *controller) reach(ctx context.Context, at Location) (Location, error) {
	if at.Server == c.own.Server {
		return at, nil
	}
	gone, err := c.gone(ctx, at.Server)
	if err != nil {
		return at, err
	}
	if !at.InBucket() {
		if gone {
			return at, failf("the backup is in %s on server %s, which %w", at.Path, at.Server, errGone)
		}
		return at, nil
	}
	node, err := c.kube.CoreV1().Nodes().Get(ctx, at.Server, metav1.GetOptions{})
	if gone || apierrors.IsNotFound(err) || err == nil && !isReady(node) {
		at.Server = c.own.Server
	}
	return at, nil
}

var errGone = errors.New("has left the cluster")

// grant gives a machine access to a repository, and ends that of any other. Without a machine, it is
// the server of the repository. The caller must have the repository's lock.
func (c *controller) grant(ctx context.Context, r repository, g grant) (target, error) {
	at, err := c.reach(ctx, r.Location)
	if err != nil {
		return target{}, err
	}
	if g.ID = newID(); g.Machine == "" {
		g.Machine = at.Server
	}
	create := g.Access == accessAppend && !r.Created
	if create {
		g.Access = accessCreate
	}
	return target{Repository: r.Name, Location: at, Grant: g.ID, Create: create}, c.Repositories.Change(ctx, r, func(now *repository) {
		now.Grant = &g
		now.Untidy = now.Untidy || g.Access > accessRead
	})
}

// revoke ends the grant of a repository and applies change, which may be nil. It returns the result of
// the job, or in its place the error of the storage that caused it.
func (c *controller) revoke(ctx context.Context, r repository, result error, change func(*repository)) error {
	problem := ""
	err := c.Repositories.Change(ctx, r, func(now *repository) {
		if now.Grant != nil {
			problem = now.Grant.Problem
		}
		if now.Grant = nil; change != nil {
			change(now)
		}
	})
	switch {
	case isFailure(result) && problem != "":
		return storageError{failf("%s", reason(problem))}
	case result != nil:
		return result
	}
	return err
}

// storageError is a failure of the bucket or of a server's disk.
type storageError struct{ error }

func (e storageError) Error() string { return fmt.Sprint("storage of the backups: ", e.error) }

// Unwrap returns the cause.
func (e storageError) Unwrap() error { return e.error }
