package server

import (
	"context"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/rotation"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/pki"
)

// newCAFollower returns the component that installs the cluster's new CAs on this server.
func newCAFollower(s *subsystems) *rotation.Follower {
	return &rotation.Follower{
		Paths: s.config.Paths(), Server: s.config.Node.Name, Documents: s.documents, Restart: s.restart,
		Adopt:   func(ctx context.Context, next pki.SharedKeys) error { return installCAs(ctx, s, next) },
		Publish: func(ctx context.Context) error { return resealKeys(ctx, s) },
	}
}

// installCAs installs new CAs, and updates the CA hash in the default tokens.
func installCAs(ctx context.Context, s *subsystems, next pki.SharedKeys) error {
	if err := s.pki.Adopt(ctx, next); err != nil {
		return err
	}
	return token.UpdateCAHash(s.config)
}

// resealKeys updates the keys for new servers in an external datastore.
func resealKeys(ctx context.Context, s *subsystems) error {
	if datastore.Kind(s.config) != config.DatastoreExternal {
		return nil
	}
	return bundle.Reseal(ctx, s.config, s.documents)
}

// recordRenewal returns a function that records that a node has certificates of the newest CAs.
func recordRenewal(cfg config.Config, documents *state.Store) func(context.Context, string) {
	return func(ctx context.Context, node string) {
		if err := rotation.RecordRenewal(ctx, cfg.Paths(), documents, node); err != nil {
			log.G(ctx).WithError(err).WithField("node", node).Warn("failed to record renewed certificates")
		}
	}
}
