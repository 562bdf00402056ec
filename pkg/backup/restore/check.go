package restore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	utilversion "k8s.io/apimachinery/pkg/util/version"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/version"
)

// Inputs checks what the start after a restore will read, as kelp config validate does.
type Inputs interface {
	// Check returns the mistakes in the inputs of a configuration.
	Check(config.Config) []inputs.Mistake
	// CheckOwn returns the mistakes in the configuration of this machine and in its inputs.
	CheckOwn() []inputs.Mistake
	// CheckFallback returns an error unless kelp starts in spite of these mistakes, with its last valid
	// configuration and its last working inputs.
	CheckFallback() error
}

// check reads and authenticates a snapshot that this version can restore on this machine. It returns
// the cluster's keys if the machine lacks them.
func check(to Target, file string) (*snapshotfile.Snapshot, bundle.Keys, error) {
	if to.Datastore.Kind() == config.DatastoreExternal {
		return nil, nil, errors.New("snapshots cannot be restored into an external datastore: use its own tools, or remove datastore.endpoint to restore into a local datastore")
	}
	s, keys, err := to.Keys.Decrypt(file)
	if err == nil && s.Namespace != "" {
		err = snapshotfile.ErrOneNamespace(file, s.Namespace)
	}
	if err == nil {
		err = checkVersion(s)
	}
	if err == nil {
		keys, err = to.Keys.Authenticate(s, keys)
	}
	return s, keys, err
}

// checkVersion returns an error if the snapshot was made with a newer minor release of Kubernetes,
// whose objects this one may not support.
func checkVersion(s *snapshotfile.Snapshot) error {
	mine, err := utilversion.ParseGeneric(version.KubernetesVersion)
	if err != nil {
		return fmt.Errorf("parse version %s: %w", version.KubernetesVersion, err)
	}
	its, err := utilversion.ParseGeneric(s.Kubernetes)
	if err != nil {
		return fmt.Errorf("snapshot %s: parse Kubernetes version %q: %w", s.File, s.Kubernetes, err)
	}
	if its.Major() > mine.Major() || its.Minor() > mine.Minor() {
		return fmt.Errorf("snapshot %s was made with Kubernetes %s, but this kelp has %s: restore it with kelp %s", s.File, s.Kubernetes, version.KubernetesVersion, s.Kelp)
	}
	return nil
}

// Verify reads and authenticates a snapshot, restores it into a scratch directory, and
// compares the content of a datastore that is started there. The live datastore may be running.
func Verify(ctx context.Context, to Target, file string) (store.Entry, error) {
	converted, remove, err := Convert(ctx, to, file)
	if err != nil {
		return store.Entry{}, err
	}
	defer remove()
	s, keys, err := to.Keys.Decrypt(converted)
	if err != nil {
		return store.Entry{}, err
	}
	if err := checkVersion(s); err != nil {
		return store.Entry{}, err
	}
	_, given, _ := token.FromConfig(config.Config{Token: to.Keys.Token, TokenFile: to.Keys.TokenFile})
	if s.Format == 1 && !given && atomicfile.Exists(to.Paths.TokenFile) {
		to.Keys.TokenFile = to.Paths.TokenFile // nothing is restored, so the user need not consent
	}
	if _, err := to.Keys.Authenticate(s, keys); err != nil {
		return store.Entry{}, err
	}
	const scratchPrefix = "drill-"
	dir := filepath.Dir(to.Paths.Etcd)
	if err := store.RemoveAbandoned(filepath.Join(dir, scratchPrefix+"*"), time.Now()); err != nil {
		return store.Entry{}, err
	}
	scratch, err := os.MkdirTemp(dir, scratchPrefix)
	if err != nil {
		return store.Entry{}, fmt.Errorf("create scratch directory: %w", err)
	}
	err = to.Datastore.BuildScratch(ctx, datastore.Content{Revision: s.Revision, Keys: s.Keys()}, scratch)
	if err := errors.Join(err, os.RemoveAll(scratch)); err != nil {
		return store.Entry{}, fmt.Errorf("test restore of snapshot %s: %w", file, err)
	}
	if converted != file {
		return store.Entry{Name: filepath.Base(file), Location: file, Metadata: s.Metadata, Summary: s.Summary, Verified: time.Now()}, nil
	}
	return store.UpdateDescription(s, time.Now())
}
