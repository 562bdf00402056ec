//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// leaseHolder returns the server that holds the leader lease, according to server from.
func (c *haCluster) leaseHolder(t *testing.T, from *scenario.Server) (holder *scenario.Server) {
	t.Helper()
	hosts.Eventually(t, scenario.Soon, "a server holds the leader lease", func(ctx context.Context) error {
		name, err := from.Kubectl(ctx, "-n", "kube-system", "get", "lease", "kelp", "-o", "jsonpath={.spec.holderIdentity}")
		if holder = c.servers[name]; err == nil && holder == nil {
			err = fmt.Errorf("the holder is %q", name)
		}
		return err
	})
	return holder
}

// leaderHasManifests restarts the leader, and another server takes over. Objects of the first
// server's manifests exist until the file is deleted there.
func (c *haCluster) leaderHasManifests(t *testing.T) {
	first := c.leaseHolder(t, c.servers["two"])
	first.MustWriteFile(t, scenario.ManifestsDir+"/owned.yaml", scenario.OwnedManifest)
	identities := first.AwaitOwnedObjects(t)
	first.MustStopKelp(t)
	var next *scenario.Server
	hosts.Eventually(t, scenario.Soon, "another server holds the leader lease", func(context.Context) error {
		if next = c.leaseHolder(t, c.otherServer(first)); next == first {
			return errors.New("the stopped server still holds it")
		}
		return nil
	})
	next.CheckOwnedObjects(t, identities)
	first.MustStartKelp(t)
	next.CheckOwnedObjects(t, identities)
	first.CheckOwnedObjects(t, identities)
	first.DeleteOwnedManifest(t)
}
