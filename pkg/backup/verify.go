package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// VerifyRestore reads and authenticates a snapshot, restores it into a scratch directory, and
// compares the content of a datastore that is started there. The live datastore may be running.
func VerifyRestore(ctx context.Context, cfg config.Config, file string) (Entry, error) {
	s, keys, err := decrypt(cfg, file)
	if err != nil {
		return Entry{}, err
	}
	if err := versions(s); err != nil {
		return Entry{}, err
	}
	if _, given, _ := token.FromConfig(cfg); s.Format == 1 && !given && atomicfile.Exists(cfg.Paths().TokenFile) {
		cfg.TokenFile = cfg.Paths().TokenFile // nothing is restored, so the user need not consent
	}
	if _, err := authenticateDecrypted(cfg, s, keys); err != nil {
		return Entry{}, err
	}
	const scratchPrefix = "drill-"
	dir := filepath.Dir(cfg.Paths().Etcd)
	if err := removeAbandoned(filepath.Join(dir, scratchPrefix+"*"), time.Now()); err != nil {
		return Entry{}, err
	}
	scratch, err := os.MkdirTemp(dir, scratchPrefix)
	if err != nil {
		return Entry{}, fmt.Errorf("create scratch directory: %w", err)
	}
	kind := datastore.Kind(cfg)
	if kind == config.DatastoreExternal {
		kind = config.DatastoreSQLite
	}
	err = datastore.BuildScratch(ctx, cfg, kind, datastore.Content{Revision: s.Revision, Keys: s.Keys()}, scratch)
	if err := errors.Join(err, os.RemoveAll(scratch)); err != nil {
		return Entry{}, fmt.Errorf("test restore of snapshot %s: %w", file, err)
	}
	return updateDescription(s, time.Now())
}
