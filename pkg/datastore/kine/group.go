package kine

import (
	"context"
	"database/sql"

	"github.com/k3s-io/kine/pkg/server"

	"github.com/kelp-project/kelp/pkg/health"
)

// maxGroup is the number of writes in one transaction, at most.
const maxGroup = 256

// groupCommit is a dialect that commits all waiting writes in one transaction, so that they share
// one fsync. No write waits for others to arrive. Each insert of kine checks the key's revision
// itself, so writes to one key can be in the same group.
type groupCommit struct {
	server.Dialect
	turn    chan struct{} // held by the writer that commits
	waiting chan *write
	files   *files // nil if they keep no room
}

func newGroupCommit(d server.Dialect) *groupCommit {
	return &groupCommit{Dialect: d, turn: make(chan struct{}, 1), waiting: make(chan *write)}
}

// write is one insert. Its result is valid when done is closed.
type write struct {
	insert   func(context.Context, server.Transaction) (int64, error)
	done     chan struct{}
	revision int64 // 0 after a conflict
	err      error
}

// Insert returns when the row is durable. A write that has joined a group cannot be canceled.
func (g *groupCommit) Insert(ctx context.Context, key string, created, deleted bool, previous, ttl int64, value []byte) (int64, error) {
	w := &write{done: make(chan struct{}), insert: func(ctx context.Context, tx server.Transaction) (int64, error) {
		return tx.Insert(ctx, key, created, deleted, previous, ttl, value)
	}}
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case g.waiting <- w:
	case g.turn <- struct{}{}:
		g.commit(context.WithoutCancel(ctx), g.gather(w))
		<-g.turn
	}
	<-w.done
	return w.revision, w.err
}

// gather returns the first write together with those that wait.
func (g *groupCommit) gather(first *write) []*write {
	group := []*write{first}
	for len(group) < maxGroup {
		select {
		case w := <-g.waiting:
			group = append(group, w)
		default:
			return group
		}
	}
	return group
}

// commit finishes all writes of a group. If the group fails, each write gets a transaction of its
// own: on a disk that is almost full, a small write still fits.
func (g *groupCommit) commit(ctx context.Context, group []*write) {
	err := g.try(ctx, group)
	isFull := err != nil && health.DiskFault(err.Error()) == health.DiskFull
	if isFull && g.files != nil && g.files.restartLog(ctx) { // the log cannot grow, but it can be overwritten
		err = g.try(ctx, group)
	}
	if err == nil || len(group) == 1 {
		finish(group, err)
		return
	}
	for _, w := range group {
		g.commit(ctx, []*write{w})
	}
}

func (g *groupCommit) try(ctx context.Context, group []*write) error {
	tx, err := g.Dialect.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	return commitAll(ctx, tx, group)
}

// BeginTx begins a transaction of a compaction, which kine does not repeat if the log is full.
func (g *groupCommit) BeginTx(ctx context.Context, opts *sql.TxOptions) (server.Transaction, error) {
	if g.files != nil {
		g.files.makeRoom(ctx)
	}
	return g.Dialect.BeginTx(ctx, opts)
}

// commitAll stops at the first error, after which SQLite may have rolled the transaction back.
func commitAll(ctx context.Context, tx server.Transaction, group []*write) (err error) {
	for _, w := range group {
		if w.revision, err = w.insert(ctx, tx); err != nil {
			_ = tx.Rollback() // fails if SQLite has done so
			return err
		}
	}
	return tx.Commit()
}

func finish(group []*write, err error) {
	for _, w := range group {
		if err != nil {
			w.revision, w.err = 0, err
		}
		close(w.done)
	}
}
