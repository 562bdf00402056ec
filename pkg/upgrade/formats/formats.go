package formats

import (
	"context"
	"slices"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/baseline"
	"github.com/kelp-project/kelp/pkg/host/datadir"
)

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
	// Format 5 only adds: the lineage of volumes, and standby copies.
	{to: 5},
	// Format 6 only adds records, such as the descent of standby copies.
	{to: 6},
	// Format 7 records the age of entries in the trash. Existing entries start at zero.
	{to: 7},
	// The readers of format 8 adapt the records of earlier formats.
	{to: 8, objects: keepPrivilegedNamespaces},
}

// keepPrivilegedNamespaces labels no namespace if that would lift a level that the user has set. It ends when the
// first server has confirmed the format, so that a label stays away once an administrator has removed it.
func keepPrivilegedNamespaces(ctx context.Context, m *Migrator, client kubernetes.Interface) error {
	confirmed, err := state.List[int](ctx, m.Documents, confirmedDir)
	if err != nil {
		return err
	}
	for _, format := range confirmed {
		if format >= 8 {
			return nil
		}
	}
	if hasDefault, err := m.HasPodSecurityDefault(); hasDefault || err != nil {
		return err
	}
	return baseline.LabelDependentNamespaces(ctx, client)
}

// migrationsFrom returns the migrations that data of a format needs.
func migrationsFrom(format int) []migration {
	return slices.DeleteFunc(slices.Clone(migrations), func(m migration) bool { return format == datadir.Empty || m.to <= format })
}
