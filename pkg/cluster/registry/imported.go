package registry

import (
	"context"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// importedDir has the Configured of machines that joined before there was a registry, by name.
// Each is valid only for the Node with its UID.
const importedDir = "imported-labels"

// ImportConfigured stores the Configured of a machine that has no record yet.
func ImportConfigured(ctx context.Context, s *state.Store, name string, c Configured) error {
	return state.Put(ctx, s, importedDir+"/"+name, c)
}

// ImportedConfigured returns what ImportConfigured has stored, or the zero value.
func ImportedConfigured(ctx context.Context, s *state.Store, name string) (Configured, error) {
	return state.Get[Configured](ctx, s, importedDir+"/"+name)
}
