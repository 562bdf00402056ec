package pgtest

import (
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// Failure is a write that the database has not acknowledged.
type Failure struct {
	Sent time.Time
	Err  error
}

// LacksDatabase reports whether a server has responded that the client's database does not exist.
func (f Failure) LacksDatabase() bool {
	const invalidCatalogName = "3D000"
	var refusal *pgconn.PgError
	return errors.As(f.Err, &refusal) && refusal.Code == invalidCatalogName
}

// FailuresSince returns the failed writes that were sent after a time.
func (w *Writer) FailuresSince(t time.Time) []Failure {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.failures), func(f Failure) bool { return f.Sent.Before(t) })
}
