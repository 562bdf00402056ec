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
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/upgrade/installation"
	"github.com/kelp-project/kelp/pkg/upgrade/machine"
	"github.com/kelp-project/kelp/pkg/version"
)

// maxSetbacks is how often a node repeats a way back that has failed. Nobody would request it again.
const maxSetbacks = 3

// NodeUpgrader upgrades, restarts or reboots the machine it runs on when the Controller selects its
// node.
type NodeUpgrader struct {
	cfg      config.Config
	current  func() config.Config // has the snapshot directory, which can change
	restart  func()
	reported types.UID // the Upgrade whose failure was reported
	setbacks int       // failed attempts of a way back
	restarts *restarter
}

// NewNodeUpgrader returns a NodeUpgrader. The function restart restarts a kelp that is not a
// systemd service.
func NewNodeUpgrader(current func() config.Config, restart func(), running Configuration, standbys Standbys) *NodeUpgrader {
	cfg := current()
	return &NodeUpgrader{cfg: cfg, current: current, restart: restart, restarts: &restarter{
		node: cfg.Node.Name, process: rand.Text(), host: machine.Local{Config: cfg, Reexec: restart}, config: running, standbys: standbys,
	}}
}

// Run watches Upgrades until ctx ends.
func (m *NodeUpgrader) Run(ctx context.Context) error {
	c, err := connect(pki.KubeconfigOf(m.cfg.Paths(), pki.Kubelet))
	if err != nil {
		return err
	}
	m.restarts.reread = func(ctx context.Context, name string) apis.Upgrade {
		u, _ := get(ctx, c, name) // without the API, no backup or restore makes progress
		return u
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
	e := u.Status.Node(m.cfg.Node.Name)
	task, target := u.UID, u.Spec.Version
	if e.State == apis.TakingBack {
		task, target = wayBackOf(u), e.From
	}
	if version.Version == target && e.Busy() {
		return busyInterval, nil // the leader waits for the report of its confirmation
	}
	if m.reported == task || version.Version == target {
		return idleInterval, nil
	}
	hasTurn := e.State == apis.Running || e.State == apis.TakingBack
	if !hasTurn || m.isFromBeforeRestore(u) {
		return checkInterval(len(u.Status.Nodes)), nil
	}
	err := m.upgrade(log.WithLogger(ctx, log.G(ctx).WithField("version", target)), c, u, task)
	switch {
	case ctx.Err() != nil:
		return 0, ctx.Err()
	case err == nil:
		return retryInterval, nil // the restart follows
	case task != u.UID && m.setbacks < maxSetbacks:
		m.setbacks++
		return retryInterval, nil
	}
	m.setbacks = 0
	log.G(ctx).WithError(err).WithField("version", target).Error("node upgrade failed")
	if err := reportFailure(ctx, c.Kube, m.cfg.Node.Name, failure{task, err.Error()}); err != nil {
		return 0, err
	}
	m.reported = task
	return idleInterval, nil
}

// wayBackOf identifies the way back of an Upgrade, as its UID does the way there.
func wayBackOf(u apis.Upgrade) types.UID { return u.UID + installation.TakeBackSuffix }

// isFromBeforeRestore reports whether the leader is about to cancel an Upgrade. Only servers can tell.
func (m *NodeUpgrader) isFromBeforeRestore(u apis.Upgrade) bool {
	epoch, _ := fencing.Current(m.cfg.Paths()) // checkNotRestored follows
	isServer := atomicfile.Exists(pki.KubeconfigOf(m.cfg.Paths(), pki.Kelp))
	return isServer && epoch.ID != "" && epochOf(u, epoch) != epoch.ID
}

// checkNotRestored returns an error if the leader has cancelled an Upgrade from a snapshot meanwhile.
func checkNotRestored(ctx context.Context, c clients, u apis.Upgrade) error {
	if now, _ := get(ctx, c, u.Name); now.Status.Reason == apis.ReasonRestored { // otherwise a node that has begun finishes
		return errors.New(now.Status.Message)
	}
	return nil
}

// upgrade does the way there or back up to the restart. After a rollback it returns the reason.
func (m *NodeUpgrader) upgrade(ctx context.Context, c clients, u apis.Upgrade, task types.UID) error {
	store := bootguard.Store{Dir: m.cfg.Paths().Upgrade}
	if _, pending, err := store.Pending(); pending || err != nil {
		return err // waiting for its result
	}
	last, found, err := store.LastOutcome()
	if err != nil {
		return err
	}
	if found && !last.Succeeded && last.RequestedBy == string(task) {
		return errors.New(last.Reason)
	}
	running, err := machine.FindRunning(ctx, m.cfg.Paths().StatusSocket)
	if err != nil {
		return err
	}
	entry := log.G(ctx)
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
	r := machine.Request{Source: u.Spec.URL, Version: u.Spec.Version, Timeout: timeoutOf(u), RequestedBy: string(u.UID), Unattended: u.Spec.Unattended}
	if task == u.UID {
		r.SHA256, err = checksumOf(u.Spec, runtime.GOARCH)
	} else {
		r, err = upgrade.WayBack(string(u.UID), timeoutOf(u))
	}
	if err != nil {
		return err
	}
	r.Confirm = func(ctx context.Context) error {
		if task == u.UID { // the way back never waits
			if err := m.restarts.awaitSafety(ctx, u); err != nil {
				return err
			}
		}
		return checkNotRestored(ctx, c, u)
	}
	entry.WithField("address", r.Source).Info("starting node upgrade")
	record, err := upgrade.Prepare(ctx, r)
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
