package formats

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
)

// Current is the format of the data directory and the cluster state that this version writes.
const Current = 4

// empty is the format of a data directory or datastore that kelp has not used yet.
const empty = 0

// migration leads from the format before it to another one. Steps that it does not need are nil.
type migration struct {
	to int
	// These steps add the new form. directory runs before the datastore starts, state before the
	// API server starts, and objects after that.
	directory func(context.Context, config.Config) error
	state     func(context.Context, *Migrator) error
	objects   func(context.Context, *Migrator, kubernetes.Interface) error
	// These steps delete the old form.
	cleanDirectory func(config.Paths) error
	cleanState     func(context.Context, *Migrator, kubernetes.Interface) error
}

// migrations lists all migrations in their order.
var migrations = []migration{
	{
		to: 2, directory: migrateDirectory1, state: migrateState1, objects: migrateObjects1,
		cleanDirectory: cleanDirectory1, cleanState: cleanState1,
	},
	// Format 3 only adds: the format numbers, and records that their owners write if they are missing.
	{to: 3},
	// Format 4 only adds, too. A missing record or field means what it meant in format 3.
	{to: 4},
}

// migrationsFrom returns the migrations that data of a format needs.
func migrationsFrom(format int) []migration {
	return slices.DeleteFunc(slices.Clone(migrations), func(m migration) bool { return format == empty || m.to <= format })
}

// number is the content of the file and of the document.
type number struct {
	Format int    `json:"format"`
	Kelp   string `json:"kelp"` // the version that wrote it
}

// UnsupportedError reports data of a format that this version cannot read.
type UnsupportedError struct {
	What   string // such as "the cluster state"
	Format int
	Kelp   string // the version that wrote it, if that is known
	Cause  error  // why the number cannot be read, if so
	hint   string
}

// Error names the data and its format.
func (e *UnsupportedError) Error() string {
	switch {
	case e.Cause != nil:
		return fmt.Sprintf("%s has an unknown format: %v", e.What, e.Cause)
	case e.Format > Current:
		return fmt.Sprintf("%s has format %d of kelp %s, which is newer than this kelp supports (%d)", e.What, e.Format, e.Kelp, Current)
	}
	return fmt.Sprintf("%s has the unknown format %d", e.What, e.Format)
}

// Hint returns the ways out.
func (e *UnsupportedError) Hint() string { return e.hint }

// check returns an UnsupportedError unless the number was read, and is one that this version knows.
func (n number) check(what string, readErr error, hint string) error {
	if readErr == nil && n.Format >= 1 && n.Format <= Current {
		return nil
	}
	return &UnsupportedError{What: what, Format: n.Format, Kelp: n.Kelp, Cause: readErr, hint: hint}
}
