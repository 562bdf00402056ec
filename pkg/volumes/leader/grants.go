package leader

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// create records a new repository with a key of its own. The first job creates its files.
func (c *controller) create(ctx context.Context, r repository.Record) (_ repository.Record, err error) {
	r.Name, r.Epoch = repository.NameFor(r.Volume, job.NewID()), c.epoch.ID
	if r.Password, err = c.Documents.Seal(r.Document(), repository.PasswordField, []byte(rand.Text()+rand.Text())); err != nil {
		return r, err
	}
	return r, state.Put(ctx, c.Documents, r.Document(), r)
}

// reach returns a location with a server that can serve it now.
func (c *controller) reach(ctx context.Context, at repository.Location) (repository.Location, error) {
	if at.Server == c.own.Server {
		return at, nil
	}
	if !at.InBucket() {
		gone, err := c.GoneWithServer(ctx, at)
		if gone {
			err = job.Failf("the backup is in %s on server %s, which %w", at.Path, at.Server, job.ErrGone)
		}
		return at, err
	}
	gone, err := c.Gone(ctx, at.Server)
	if err != nil {
		return at, err
	}
	node, err := c.Kube.CoreV1().Nodes().Get(ctx, at.Server, metav1.GetOptions{})
	down := err == nil && !nodefacts.Ready(node)
	if gone || apierrors.IsNotFound(err) || down {
		at.Server = c.own.Server
	}
	return at, nil
}

// grant gives a machine access to a repository, and ends that of any other. Without a machine, it is
// the server of the repository. The caller must have the repository's lock.
func (c *controller) grant(ctx context.Context, r repository.Record, g repository.Grant) (job.Target, error) {
	at, err := c.reach(ctx, r.Location)
	if err != nil {
		return job.Target{}, err
	}
	g.ID, g.Machine = job.NewID(), cmp.Or(g.Machine, at.Server)
	create := g.Access == repository.AccessAppend && !r.Created
	if create {
		g.Access = repository.AccessCreate
	}
	return job.Target{Repository: r.Name, Location: at, Grant: g.ID, Create: create}, c.Repositories.Change(ctx, r, func(now *repository.Record) {
		now.Grant = &g
		now.Untidy = now.Untidy || g.Access > repository.AccessRead
	})
}

// revoke ends the grant of a repository and applies change, which may be nil. It returns the result of
// the job, or in its place the error of the storage that caused it.
func (c *controller) revoke(ctx context.Context, r repository.Record, result error, change func(*repository.Record)) error {
	problem := ""
	err := c.Repositories.Change(ctx, r, func(now *repository.Record) {
		if now.Grant != nil {
			problem = now.Grant.Problem
		}
		now.Grant = nil
		if change != nil {
			change(now)
		}
	})
	switch {
	case job.IsFailure(result) && problem != "":
		return storageError{job.Failf("%s", job.Reason(problem))}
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
