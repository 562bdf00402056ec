package setup

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// runDocument is the name of the runRecord in the cluster state.
const runDocument = "snapshot-setup"

// runRecord says how far the last setup has come.
type runRecord struct {
	Begun   bool `json:"begun"`
	Applied bool `json:"applied"`
}

func (c *Cluster) recordRun(ctx context.Context, applied bool) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return state.Update(ctx, c.documents, runDocument, func(now *runRecord) error {
		*now = runRecord{Begun: true, Applied: applied}
		return nil
	})
}

// WasSetUp reports whether an earlier setup has applied its settings. One of format 5 has left only its Secret or
// its drop-in. ConfigFile is "" for the default.
func (c *Cluster) WasSetUp(ctx context.Context, configFile string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	last, err := state.Get[runRecord](ctx, c.documents, runDocument)
	if err != nil || last.Begun {
		return last.Applied, err
	}
	file := filepath.Join(config.DropIns(cmp.Or(configFile, config.DefaultFile)), dropInName)
	return c.Config.S3.AuthFrom == secretName || atomicfile.Exists(file), nil
}
