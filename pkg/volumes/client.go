package volumes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/progress"
)

const (
	// acceptTimeout is how long a request waits for a leader.
	acceptTimeout = time.Minute
	// readTimeout limits a read of an operation. It is repeated, because kelp may be restarting.
	readTimeout = 5 * time.Second
)

// ErrExists is returned by Backup if another backup has the name.
var ErrExists = errors.New("a backup with this name exists")

var errNoLeader = errors.New("no leader has accepted the request: kelp status shows whether the servers run, and their versions")

// Client asks the leader for operations. They continue if the client ends.
type Client struct {
	Documents    *state.Store
	Operations   operationStore
	Repositories repositoryRecords
}

// NewClient returns a Client for a server's cluster state.
func NewClient(documents *state.Store) *Client {
	return &Client{documents, operationStore{Documents: documents}, repositoryRecords{Documents: documents}}
}

// Backup backs up volumes and returns the set, which lists those that failed. Progress may be nil.
func (c *Client) Backup(ctx context.Context, r BackupRequest, show progress.Func) (Set, error) {
	if r.Name == "" || strings.Contains(r.Name, "/") || r.To.Server == "" || r.To.Path == "" {
		return Set{}, fmt.Errorf("back up volumes: invalid name %q or location %q", r.Name, r.To.Path)
	}
	op := newOperation(kindBackup)
	op.Name, op.Backup = string(kindBackup)+"."+r.Name, &r
	if _, err := c.perform(ctx, op, show); err != nil {
		return Set{}, fmt.Errorf("back up volumes: %w", err)
	}
	return state.Get[Set](ctx, c.Documents, setsDir+"/"+r.Name)
}

// Sets returns all sets, the oldest first.
func (c *Client) Sets(ctx context.Context) ([]Set, error) {
	all, err := state.List[Set](ctx, c.Documents, setsDir)
	return slices.SortedFunc(maps.Values(all), func(a, b Set) int { return a.Started.Compare(b.Started) }), err
}

// Forget deletes a set, if it exists. The leader deletes its data afterwards, but keeps the newest
// backup of each volume that still exists.
func (c *Client) Forget(ctx context.Context, name string) error {
	set, err := state.Get[Set](ctx, c.Documents, setsDir+"/"+name)
	if err != nil || set.Name == "" {
		return err
	}
	if set.Finished.IsZero() {
		return fmt.Errorf("the volumes of %s are still being backed up", name)
	}
	if err := state.Delete(ctx, c.Documents, setsDir+"/"+name); err != nil {
		return err
	}
	return c.Operations.Submit(ctx, newOperation(kindPrune))
}

// Verify checks the repositories with backups of the sets, or all of them, and reads a sample of their
// data. Progress may be nil.
func (c *Client) Verify(ctx context.Context, sets []string, show progress.Func) ([]Verified, error) {
	all, err := c.Repositories.List(ctx)
	if err != nil || len(toVerify(all, sets)) == 0 {
		return nil, err
	}
	op := newOperation(kindVerify)
	op.Sets = sets
	if op, err = c.perform(ctx, op, show); err != nil {
		return nil, fmt.Errorf("verify volume backups: %w", err)
	}
	return op.Verified, nil
}

// List returns all records, by name.
func (s repositoryRecords) List(ctx context.Context) (map[string]repository, error) {
	return state.List[repository](ctx, s.Documents, repositoriesDir)
}

// operationStore keeps operations in the cluster state.
type operationStore struct{ Documents *state.Store }

// List returns all operations, by name.
func (s operationStore) List(ctx context.Context) (map[string]operation, error) {
	return state.List[operation](ctx, s.Documents, operationsDir)
}

// Get returns an operation, which is zero if there is none.
func (s operationStore) Get(ctx context.Context, name string) (operation, error) {
	return state.Get[operation](ctx, s.Documents, operationDocument(name))
}

// busyError reports a claim that has an operation already.
type busyError struct{ running operation }

func (e busyError) Error() string {
	article := "a"
	if e.running.Kind == kindUndelete {
		article = "an"
	}
	return fmt.Sprintf("%s %s of claim %s is in progress", article, e.running.Kind, e.running.Transfer.Claim)
}

// Hint returns what to do.
func (e busyError) Hint() string {
	return "kelp volume list shows it, and kelp volume cancel " + e.running.Transfer.Claim + " ends it"
}

// Submit stores a new operation. It is safe to repeat.
func (s operationStore) Submit(ctx context.Context, op operation) error {
	return state.Update(ctx, s.Documents, operationDocument(op.Name), func(now *operation) error {
		switch {
		case now.ID == op.ID:
		case now.ID != "" && op.Kind == kindBackup:
			return ErrExists
		case now.active():
			return busyError{*now}
		default:
			*now = op
		}
		return nil
	})
}

var errReplaced = errors.New("the operation no longer exists")

// Update changes the document of an operation, and op with it.
func (s operationStore) Update(ctx context.Context, op *operation, change func(*operation)) error {
	var changed operation
	if err := state.Update(ctx, s.Documents, operationDocument(op.Name), func(now *operation) error {
		if now.ID != op.ID {
			return errReplaced
		}
		change(now)
		changed = *now
		return nil
	}); err != nil {
		return err
	}
	*op = changed
	return nil
}

func (c *Client) perform(ctx context.Context, op operation, show progress.Func) (operation, error) {
	limited, cancel := context.WithTimeout(ctx, acceptTimeout)
	defer cancel()
	if err := c.Operations.Submit(limited, op); err != nil {
		return op, err
	}
	return c.wait(ctx, op, show)
}

// wait returns an operation when it has finished, with its error.
func (c *Client) wait(ctx context.Context, op operation, show progress.Func) (operation, error) {
	shown, started := "", time.Now()
	var failed error
	if err := poll.Forever(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		now, err := c.Operations.Get(ctx, op.Name)
		switch {
		case err != nil:
			now.Progress = "waiting for the datastore"
		case now.ID != op.ID:
			failed = errReplaced
			return nil
		case !now.Accepted && time.Since(started) > acceptTimeout:
			failed = errNoLeader
			return c.Operations.Update(ctx, &op, func(o *operation) { o.Cancel = true })
		case !now.active():
			if op = now; op.Error != "" {
				failed = errors.New(op.Error)
			}
			return nil
		}
		if now.Progress != "" && now.Progress != shown && !errors.Is(err, context.Canceled) {
			shown = now.Progress
			show.Step(shown)
		}
		return state.ErrPending
	}); err != nil {
		return op, ctx.Err()
	}
	return op, failed
}
