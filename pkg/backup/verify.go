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
func VerifyRestore(ctx context.Context, to Target, file string) (Entry, error) {
	s, keys, err := to.Keys.decrypt(file)
	if err != nil {
		return Entry{}, err
	}
	if err := versions(s); err != nil {
		return Entry{}, err
	}
	_, given, _ := token.FromConfig(config.Config{Token: to.Keys.Token, TokenFile: to.Keys.TokenFile})
	if s.Format == 1 && !given && atomicfile.Exists(to.Paths.TokenFile) {
		to.Keys.TokenFile = to.Paths.TokenFile // nothing is restored, so the user need not consent
	}
	if _, err := to.Keys.authenticateDecrypted(s, keys); err != nil {
		return Entry{}, err
	}
	const scratchPrefix = "drill-"
	dir := filepath.Dir(to.Paths.Etcd)
	if err := removeAbandoned(filepath.Join(dir, scratchPrefix+"*"), time.Now()); err != nil {
		return Entry{}, err
	}
	scratch, err := os.MkdirTemp(dir, scratchPrefix)
	if err != nil {
		return Entry{}, fmt.Errorf("create scratch directory: %w", err)
	}
	err = to.Datastore.BuildScratch(ctx, datastore.Content{Revision: s.Revision, Keys: s.Keys()}, scratch)
	if err := errors.Join(err, os.RemoveAll(scratch)); err != nil {
		return Entry{}, fmt.Errorf("test restore of snapshot %s: %w", file, err)
	}
	return updateDescription(s, time.Now())
}
