package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

const (
	// interval is the pause between passes. They send no request while this server reaches all nodes.
	interval = time.Second
	// doubtPause is the pause for a node that shows no sign of being dead, although probes miss it.
	doubtPause = 5 * time.Second
	// deadPause is the pause for a dead node that was handled. A place for its pods can appear later.
	deadPause = 30 * time.Second
	// passTimeout limits the age of the servers' reports.
	passTimeout = 15 * time.Second
)

// Controller replaces the pods of dead nodes. Only the leader runs it.
type Controller struct {
	Kubeconfig string
	Nodes      *nodecache.Cache
	Witness    Witness
	// MoveVolumes may be nil.
	MoveVolumes MoveVolumes
}

// Run watches for dead nodes until ctx ends. It sleeps while the cluster has one node.
func (c Controller) Run(ctx context.Context) error {
	clients, err := kubeclient.Connect(c.Kubeconfig, "kelp-failover")
	if err != nil {
		return err
	}
	servers, err := peer.ForConfig(clients.Config)
	if err != nil {
		return err
	}
	nodes, err := c.Nodes.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	changed := wakeup.New()
	nodes.OnChange(nil, changed.Send)
	if nodes.WaitForSync(ctx) != nil {
		return nil // ctx has ended
	}
	m := &monitor{witness: c.Witness, client: clients.Kube, servers: servers, now: time.Now, moveVolumes: c.MoveVolumes}
	loop := poll.Loop{Changed: changed, Settle: interval, Warning: "failed to replace pods of dead nodes"}
	return loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		list, err := nodes.Lister().List(labels.Everything())
		if err != nil || len(list) < 2 {
			health.Report(ctx, health.ProbesUnanswered, nil)
			return 0, err
		}
		m.reportVoters(ctx)
		if err := m.checkNodes(ctx, list); err != nil {
			return doubtPause, err
		}
		return interval, nil
	})
}

// monitor is the state of one Run.
type monitor struct {
	witness     Witness
	client      kubernetes.Interface
	servers     peer.Client
	now         func() time.Time
	moveVolumes MoveVolumes

	suspects    map[string]*suspect
	outage      time.Time // when most nodes were last unreachable
	votersAsked time.Time
}

// suspect is a node that this server does not reach, or whose probes fail.
type suspect struct {
	name      string
	heartbeat heartbeat
	next      time.Time // of the next check
	checked   bool      // whether this leader has checked it before, also in vain
}

// dueSuspects updates the suspects, and returns those to check now.
func (m *monitor) dueSuspects(nodes []*corev1.Node) []*suspect {
	before := m.suspects
	m.suspects = map[string]*suspect{}
	for _, n := range nodes {
		if o := m.witness.opinionOf(n.Name); o.silent() || !o.reached() {
			m.suspects[n.Name] = cmp.Or(before[n.Name], &suspect{name: n.Name})
		}
	}
	return slices.DeleteFunc(slices.Collect(maps.Values(m.suspects)), func(s *suspect) bool { return m.now().Before(s.next) })
}

func (m *monitor) checkNodes(ctx context.Context, nodes []*corev1.Node) error {
	due := m.dueSuspects(nodes)
	if len(due) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	all, err := m.witness.askServers(ctx, m.servers)
	if err != nil {
		return err
	}
	reachable := all.reachable(nodes)
	if 2*len(reachable) < len(nodes) {
		m.outage = m.now()
	}
	var failed []error
	for _, s := range due {
		if m.now().Sub(m.outage) < settleTime || !all.anySilent(s.name) {
			s.heartbeat, s.next = heartbeat{}, m.now().Add(doubtPause)
		} else if err := m.checkSilentNode(ctx, s, all, reachable); err != nil {
			failed = append(failed, fmt.Errorf("node %s: %w", s.name, err))
		}
		s.checked = true
	}
	return errors.Join(failed...)
}

func (m *monitor) checkSilentNode(ctx context.Context, s *suspect, all reports, reachable []*corev1.Node) error {
	asked := m.now() // the wait for a slow datastore must not age the Lease
	lease, err := m.client.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, s.name, metav1.GetOptions{})
	if err != nil {
		s.heartbeat = heartbeat{} // without the API, no kubelet can renew
		return ignoreNotFound(err)
	}
	before := s.heartbeat.version
	s.heartbeat = s.heartbeat.observe(lease, m.now())
	if before != "" && before != s.heartbeat.version {
		s.next = m.now().Add(renewInterval)
	}
	if !s.checked {
		s.heartbeat = s.heartbeat.backdate(m.witness.SilentSince(s.name))
	}
	if !s.heartbeat.stale(asked) || !all.agreeOnLoss(s.name) {
		return nil
	}
	switch err := m.handleDeadNode(ctx, s, reachable); {
	case errors.Is(err, errReturned):
		return nil
	case err != nil:
		return err
	}
	s.next = m.now().Add(deadPause)
	return nil
}

func ignoreNotFound(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
