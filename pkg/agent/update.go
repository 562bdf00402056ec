package agent

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/informers"

	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// updateInterval is how often an agent requests the cluster's settings and checks its
	// certificates.
	updateInterval = 10 * time.Minute
	// checkInterval is how often an agent checks whether an update is due. The clock may be set.
	checkInterval = 15 * time.Second
)

// updater updates the cluster's settings, the list of servers and the certificates of this node.
type updater struct {
	*subsystems
	changed   wakeup.Signal // receives a value when the API servers have changed
	requested atomic.Bool   // is set before that, and cleared by the update
}

func newUpdater(s *subsystems) *updater {
	return &updater{subsystems: s, changed: wakeup.New()}
}

// watchServers requests an update when API servers start or stop. The list of servers itself comes
// from the join API of a verified server.
func (u *updater) watchServers(ctx context.Context) error {
	client, err := kubeclient.New(pki.KubeconfigOf(u.config.Paths(), pki.Kubelet))
	if err != nil {
		return err
	}
	factory := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithNamespace(metav1.NamespaceDefault),
		informers.WithTweakListOptions(func(o *metav1.ListOptions) {
			o.FieldSelector = fields.OneTermEqualSelector("metadata.name", "kubernetes").String()
		}))
	var watches kubewatch.Group
	defer watches.Stop()
	kubewatch.OnChange(&watches, factory.Discovery().V1().EndpointSlices().Informer(), func(_, after any) {
		if after != nil {
			u.requested.Store(true)
			u.changed.Send()
		}
	})
	watches.Start(ctx, factory)
	<-ctx.Done()
	return nil
}

// updateDue reports whether updateInterval has passed, or the clock was set back.
func updateDue(last, now time.Time) bool {
	passed := now.Round(0).Sub(last.Round(0))
	return passed < 0 || passed >= updateInterval
}

// trustedCAs returns the certificates of the CAs that this node trusts.
func trustedCAs(paths config.Paths) pki.SharedKeys {
	cas := pki.SharedKeys{Pairs: map[string]pki.Pair{}}
	for _, name := range pki.NodeCAs {
		if text, err := os.ReadFile(pki.CAFiles(paths, name).Cert); err == nil {
			cas.Pairs[name] = pki.Pair{Cert: text}
		}
	}
	return cas
}

// run updates every ten minutes, when API servers start or stop, and when servers reject the
// certificate: after a restore they may not know this machine. It restarts the agent when a CA is
// no longer trusted, because open connections still trust it.
func (u *updater) run(ctx context.Context) error {
	const failed = "failed to update cluster settings, server list and certificates"
	last := time.Now()
	var err error // of the last update
	return poll.Loop{Every: checkInterval, Changed: u.changed, Warning: failed}.Run(ctx, func(ctx context.Context) error {
		due := u.requested.Swap(false) || u.tunnels.Rejected() || updateDue(last, time.Now())
		if !due {
			return err
		}
		last = time.Now()
		before := trustedCAs(u.config.Paths())
		err = u.update(ctx)
		if join.IsCopy(err) || join.IsRemoved(err) { // the start fails with the reason, or joins again
			log.G(ctx).WithError(err).Warn(failed) // the restart ends the loop
			u.restart()
		}
		if trustedCAs(u.config.Paths()).TrustsLessThan(before) {
			log.G(ctx).Info("cluster no longer trusts an old CA, restarting")
			u.restart()
		}
		return err
	})
}

func (u *updater) update(ctx context.Context) error {
	cluster, err := u.member.FetchCluster(ctx)
	if err != nil {
		return err
	}
	if err := u.balancer.SetServers(membership.APIs(cluster.Servers)); err != nil {
		return err
	}
	return u.member.EnsureCertificates(ctx, u.config, "https://"+apiAddress)
}
