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
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

const (
	// AcceptTimeout is how long a request waits for a leader.
	AcceptTimeout = time.Minute
	// ReadTimeout limits a read of an operation. It is repeated, because kelp may be restarting.
	ReadTimeout = 5 * time.Second
)

// ErrExists is returned by Backup if another backup has the name.
var ErrExists = operation.ErrExists

var errNoLeader = errors.New("no leader has accepted the request: kelp status shows whether the servers run, and their versions")

// Client asks the leader for operations. They continue if the client ends.
type Client struct {
	Documents    *state.Store
	Operations   operation.Store
	Repositories repository.Records
	Standbys     standby.Store
}

// NewClient returns a Client for a server's cluster state.
func NewClient(documents *state.Store) *Client {
	return &Client{documents, operation.Store{Documents: documents}, repository.Records{Documents: documents}, standby.Store{Documents: documents}}
}

// Backup backs up volumes and returns the set, which lists those that failed. Progress may be nil.
func (c *Client) Backup(ctx context.Context, r BackupRequest, show progress.Func) (Set, error) {
	if r.Name == "" || strings.Contains(r.Name, "/") || r.To.Server == "" || r.To.Path == "" {
		return Set{}, fmt.Errorf("back up volumes: invalid name %q or location %q", r.Name, r.To.Path)
	}
	op := operation.New(operation.Backup)
	op.Name, op.Backup = string(operation.Backup)+"."+r.Name, &r
	if _, err := c.perform(ctx, op, show); err != nil {
		return Set{}, fmt.Errorf("back up volumes: %w", err)
	}
	return state.Get[Set](ctx, c.Documents, SetsDir+"/"+r.Name)
}

// Sets returns all sets, the oldest first.
func (c *Client) Sets(ctx context.Context) ([]Set, error) {
	all, err := state.List[Set](ctx, c.Documents, SetsDir)
	return slices.SortedFunc(maps.Values(all), func(a, b Set) int { return a.Started.Compare(b.Started) }), err
}

// Forget deletes a set, if it exists. The leader deletes its data afterwards, but keeps the newest
// backup of each volume that still exists.
func (c *Client) Forget(ctx context.Context, name string) error {
	set, err := state.Get[Set](ctx, c.Documents, SetsDir+"/"+name)
	if err != nil || set.Name == "" {
		return err
	}
	if set.Finished.IsZero() {
		return fmt.Errorf("the volumes of %s are still being backed up", name)
	}
	if err := state.Delete(ctx, c.Documents, SetsDir+"/"+name); err != nil {
		return err
	}
	return c.Operations.Submit(ctx, operation.New(operation.Prune))
}

// Verify checks the repositories with backups of the sets, or all of them, and reads a sample of their
// data. Progress may be nil.
func (c *Client) Verify(ctx context.Context, sets []string, allData bool, show progress.Func) ([]Verified, error) {
	all, err := c.Repositories.List(ctx)
	if err != nil || len(repository.ToVerify(all, sets)) == 0 {
		return nil, err
	}
	op := operation.New(operation.Verify)
	op.Sets, op.AllData = sets, allData
	if op, err = c.perform(ctx, op, show); err != nil {
		return nil, fmt.Errorf("verify volume backups: %w", err)
	}
	return op.Verified, nil
}

func (c *Client) perform(ctx context.Context, op operation.Operation, show progress.Func) (operation.Operation, error) {
	limited, cancel := context.WithTimeout(ctx, AcceptTimeout)
	defer cancel()
	if err := c.Operations.Submit(limited, op); err != nil {
		return op, err
	}
	return c.Wait(ctx, op, show)
}

// Wait returns an operation when it has finished, with its error.
func (c *Client) Wait(ctx context.Context, op operation.Operation, show progress.Func) (operation.Operation, error) {
	shown, started := "", time.Now()
	var failed error
	if err := poll.Forever(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
		defer cancel()
		now, err := c.Operations.Get(ctx, op.Name)
		now = now.OrPrevious(op.ID)
		switch {
		case err != nil:
			now.Progress = "waiting for the datastore: if kelp is stopped, start it to continue, or press Ctrl-C"
		case now.ID != op.ID:
			failed = operation.ErrReplaced
			return nil
		case !now.Accepted && time.Since(started) > AcceptTimeout:
			failed = errNoLeader
			return c.Operations.Update(ctx, &op, func(o *operation.Operation) { o.Cancel = true })
		case !now.Active():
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

// Transferring returns the nodes from or to which a volume is being moved or restored. They have its
// data, although no PersistentVolume may name them.
func Transferring(ctx context.Context, documents *state.Store) ([]string, error) {
	all, err := state.List[operation.Operation](ctx, documents, operation.Dir)
	var nodes []string
	for _, op := range all {
		if op.Active() && op.Transfer != nil {
			nodes = append(nodes, op.Transfer.Source, op.Transfer.Target)
		}
	}
	return nodes, err
}
