package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/log"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/upgrade/machine"
	"github.com/kelp-project/kelp/pkg/version"
)

// NodeUpgrader upgrades, restarts or reboots the machine it runs on when the Controller selects its
// node.
type NodeUpgrader struct {
	cfg      config.Config
	current  func() config.Config // has the snapshot directory, which can change
	restart  func()
	reported types.UID // the Upgrade whose failure was reported
	restarts *restarter
}

// NewNodeUpgrader returns a NodeUpgrader. The function restart restarts a kelp that is not a
// systemd service.
func NewNodeUpgrader(current func() config.Config, restart func(), running Configuration) *NodeUpgrader {
	cfg := current()
	return &NodeUpgrader{cfg: cfg, current: current, restart: restart, restarts: &restarter{
		node: cfg.Node.Name, process: rand.Text(), host: machine.Local{Config: cfg, Reexec: restart}, config: running,
	}}
}

// Run watches Upgrades until ctx ends.
func (m *NodeUpgrader) Run(ctx context.Context) error {
	c, err := connect(pki.KubeconfigOf(m.cfg.Paths(), pki.Kubelet))
	if err != nil {
		return err
	}
	concerns := func(o *metav1.PartialObjectMetadata) bool { return isNotified(o, m.cfg.Node.Name) }
	var reporting sync.WaitGroup
	defer reporting.Wait()
	reporting.Go(func() { m.restarts.reportChanges(ctx, c.Kube) })
	watchUpgrades(ctx, c, concerns, func(ctx context.Context, all []apis.Upgrade) (time.Duration, error) {
		if err := m.removePrograms(all); err != nil {
			log.G(ctx).WithError(err).Warn("failed to delete programs of finished upgrades")
		}
		u, found := activeUpgrade(all)
		next, err := idleInterval, m.restarts.follow(ctx, c.Kube, u)
		if found && u.Spec.Action == "" { // an upgrade does not depend on the report
			next, err = m.follow(ctx, c, u)
		}
		// No notification says that a request has become the active one.
		if slices.ContainsFunc(all, func(o apis.Upgrade) bool { return o.Spec.Action != "" && !o.Finished() }) {
			next = min(next, checkInterval(len(u.Status.Nodes)))
		}
		return next, err
	})
	return nil
}

// follow upgrades this machine if it is its turn. It returns when to check again.
func (m *NodeUpgrader) follow(ctx context.Context, c clients, u apis.Upgrade) (time.Duration, error) {
	if m.reported == u.UID || version.Version == u.Spec.Version {
		return idleInterval, nil
	}
	if u.Status.Node(m.cfg.Node.Name).State != apis.Running {
		return checkInterval(len(u.Status.Nodes)), nil
	}
	err := m.upgrade(ctx, u)
	switch {
	case ctx.Err() != nil:
		return 0, ctx.Err()
	case err == nil:
		return retryInterval, nil // the restart follows
	}
	log.G(ctx).WithError(err).WithField("version", u.Spec.Version).Error("node upgrade failed")
	if err := reportFailure(ctx, c.Kube, m.cfg.Node.Name, failure{u.UID, err.Error()}); err != nil {
		return 0, err
	}
	m.reported = u.UID
	return idleInterval, nil
}

// upgrade upgrades this machine up to the restart. After a rollback it returns the reason.
func (m *NodeUpgrader) upgrade(ctx context.Context, u apis.Upgrade) error {
	store := bootguard.Store{Dir: m.cfg.Paths().Upgrade}
	if _, pending, err := store.Pending(); pending || err != nil {
		return err // waiting for its result
	}
	last, found, err := store.LastOutcome()
	if err != nil {
		return err
	}
	if found && !last.Succeeded && last.RequestedBy == string(u.UID) {
		return errors.New(last.Reason)
	}
	running, err := machine.FindRunning(ctx, m.cfg.Paths().StatusSocket)
	if err != nil {
		return err
	}
	entry := log.G(ctx).WithField("version", u.Spec.Version)
	entry.WithField("address", u.Spec.URL).Info("starting node upgrade")
	upgrade := &machine.Upgrade{
		Running: running, Config: m.current(), Progress: func(p progress.Update) { entry.WithField("output", p.String()).Info("upgrading node") },
		Restart: func(context.Context) error { m.restart(); return nil },
	}
	if isServerURL(u.Spec.URL) {
		asNode, err := join.TLS(m.cfg.Paths())
		if err != nil {
			return fmt.Errorf("create client for the servers: %w", err)
		}
		upgrade.Client = peer.New(u.Spec.URL, asNode, preparationTime).HTTP
		upgrade.Client.Transport = packedTransport{upgrade.Client.Transport}
	}
	sum, err := checksumOf(u.Spec, runtime.GOARCH)
	if err != nil {
		return err
	}
	record, err := upgrade.Prepare(ctx, machine.Request{Source: u.Spec.URL, SHA256: sum, Version: u.Spec.Version, Timeout: timeoutOf(u), RequestedBy: string(u.UID)})
	if err != nil {
		return err
	}
	if err := upgrade.Switch(ctx); err != nil {
		return errors.Join(err, store.Abandon(record.ID, err.Error()))
	}
	return nil
}

// isServerURL reports whether the URL is that of a program on a server of the cluster.
func isServerURL(url string) bool { return strings.Contains(url, programsPath) }
