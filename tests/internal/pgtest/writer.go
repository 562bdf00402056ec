package pgtest

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Row is a row that the database has acknowledged.
type Row struct {
	ID   string
	Node string
	// Started is when the server process began, which tells its runs apart.
	Started time.Time
	// Written is by the database's clock, which all test hosts share.
	Written time.Time
}

// Rows are sorted by the time of their writes.
type Rows []Row

// Since returns the rows that were written after a time.
func (rows Rows) Since(t time.Time) Rows {
	return slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return r.Written.Before(t) })
}

// Without returns the rows with other IDs.
func (rows Rows) Without(ids sets.Set[string]) Rows {
	return slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return ids.Has(r.ID) })
}

// CheckOneWriter returns an error if a run of the database has written after a later one.
func (rows Rows) CheckOneWriter() error {
	for i := 1; i < len(rows); i++ {
		if rows[i].Started.Before(rows[i-1].Started) {
			return fmt.Errorf("two databases have acknowledged writes at once: %+v, and then %+v", rows[i-1], rows[i])
		}
	}
	return nil
}

// Client is an application with a pool of connections.
type Client struct {
	From    *hosts.Host
	Address string
	// Connections each write a row in every Interval.
	Connections int
	Interval    time.Duration
	// Timeout limits each query. With 0, a connection to a dead pod waits until something resets it.
	Timeout time.Duration
	// Database is the name of the database, if it is not postgres.
	Database string
	// Reconnect opens a connection for each row, for which the server must start a process.
	Reconnect bool
}

// Writer records the rows of its clients. Its zero value has none.
type Writer struct {
	running sync.WaitGroup
	lastID  atomic.Int64

	mu       sync.Mutex
	rows     Rows
	failures []Failure
}

// Add starts a client, which writes until ctx is done.
func (w *Writer) Add(ctx context.Context, c Client) error {
	settings, err := pgx.ParseConfig("user=postgres password=unused sslmode=disable connect_timeout=2 host=" + c.Address)
	if err != nil {
		return err
	}
	settings.DialFunc = c.From.Dial
	settings.Database = cmp.Or(c.Database, settings.Database)
	idle := c.Connections
	if c.Reconnect {
		idle = 0
		settings.ConnectTimeout = c.Timeout
	}
	pool := stdlib.OpenDB(*settings)
	pool.SetMaxIdleConns(idle)
	context.AfterFunc(ctx, func() { _ = pool.Close() })
	for range c.Connections {
		w.running.Go(func() {
			for pace := time.Tick(c.Interval); ctx.Err() == nil; <-pace {
				w.write(ctx, pool, cmp.Or(c.Timeout, time.Hour))
			}
		})
	}
	return nil
}

func (w *Writer) write(ctx context.Context, pool *sql.DB, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	const insert = `insert into rows values ($1, repeat(md5(random()::text), 8))
		returning id::text, current_setting('cluster_name'), pg_postmaster_start_time(), clock_timestamp()`
	var r Row
	sent := time.Now()
	err := pool.QueryRowContext(ctx, insert, w.lastID.Add(1)).Scan(&r.ID, &r.Node, &r.Started, &r.Written)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		w.failures = append(w.failures, Failure{Sent: sent, Err: err})
		return
	}
	w.rows = append(w.rows, r)
}

// Wait waits for the end of the clients.
func (w *Writer) Wait() { w.running.Wait() }

// Rows returns the rows so far.
func (w *Writer) Rows() Rows {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.SortedFunc(slices.Values(w.rows), func(a, b Row) int { return a.Written.Compare(b.Written) })
}

// FirstOn returns the first row that a node has written after a time, or an error.
func (w *Writer) FirstOn(node string, after time.Time) (Row, error) {
	rows := w.Rows().Since(after)
	i := slices.IndexFunc(rows, func(r Row) bool { return r.Node == node })
	if i < 0 {
		return Row{}, fmt.Errorf("%s has acknowledged none of the last %d rows", node, len(rows))
	}
	return rows[i], nil
}
