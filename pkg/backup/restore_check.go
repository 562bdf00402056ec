package backup

import (
	"errors"
	"fmt"

	utilversion "k8s.io/apimachinery/pkg/util/version"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/version"
)

// check reads and authenticates a snapshot that this version can restore on this machine. It returns
// the cluster's keys if the machine lacks them.
func check(to Target, file string) (*snapshotfile.Snapshot, bundle.Keys, error) {
	if to.Datastore.Kind() == config.DatastoreExternal {
		return nil, nil, errors.New("snapshots cannot be restored into an external datastore: use its own tools, or remove datastore.endpoint to restore into a local datastore")
	}
	s, keys, err := to.Keys.decrypt(file)
	if err == nil {
		err = versions(s)
	}
	if err == nil {
		keys, err = to.Keys.authenticateDecrypted(s, keys)
	}
	return s, keys, err
}

// versions returns an error if the snapshot was made with a newer minor release of Kubernetes,
// whose objects this one may not support.
func versions(s *snapshotfile.Snapshot) error {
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
