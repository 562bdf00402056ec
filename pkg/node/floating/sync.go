package floating

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// writeTimeout limits the writes of one update. A new plan waits for them.
	writeTimeout = 5 * time.Second
	// writeRetry is the time between attempts to write the reports.
	writeRetry = 5 * time.Second
)

// reports has the texts of this machine's reports.
type reports struct {
	node   string // about the addresses of Services
	server string // about the address of the API
}

// syncer exchanges the plan and the reports of this machine with the API.
type syncer struct {
	*Announcer
	client kubernetes.Interface
	store  *Store
	nodes  corelisters.NodeLister // nil if the machine takes no addresses of Services
	others corelisters.NodeLister // likewise
	hear   func(reported)
}

// sync reads the plan and writes the reports until ctx is done.
func (a *Announcer) sync(ctx context.Context, hear func(reported)) error {
	const path = "/api/v1/namespaces/kube-system/configmaps?fieldSelector=metadata.name%3D" + ConfigMap
	if err := nodewatch.UntilAllowed(ctx, a.opts.Kubeconfig, path); ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	client, err := kubeclient.New(a.opts.Kubeconfig)
	if err != nil {
		return err
	}
	s := &syncer{Announcer: a, client: client, hear: hear}
	if a.opts.Nodes != nil && len(a.machine.pool) > 0 {
		nodes, err := a.opts.Nodes.Open(ctx)
		if err != nil {
			return err
		}
		defer nodes.Close()
		nodes.OnChange(nil, a.resync.Send)
		s.others = nodes.Lister()
	}
	s.run(ctx)
	return nil
}

func (s *syncer) run(ctx context.Context) {
	store, stop := OpenStore(ctx, s.client, s.resync.Send)
	defer stop()
	s.store = store
	if s.opts.ProxyReady != nil && len(s.machine.pool) > 0 {
		factory := factoryFor(s.client, metav1.NamespaceAll, s.machine.node)
		nodes := factory.Core().V1().Nodes()
		defer start(ctx, factory, nodes.Informer(), s.resync.Send)()
		s.nodes = nodes.Lister()
	}
	loop := poll.Loop{Changed: s.resync, Backoff: poll.Backoff{Min: writeRetry}, Warning: "failed to report subnets for floating addresses"}
	_ = loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) { // no error is permanent
		err := s.exchange(ctx)
		if s.settleDisputes() {
			return beatInterval, err
		}
		return 0, err
	})
}

// settleDisputes yields to holders that only the API knows of. It reports whether a dispute is open.
func (s *syncer) settleDisputes() bool {
	s.mu.Lock()
	claims, open := s.disputes.observe(time.Now(), s.machine.node, s.targets, s.state.Addresses, s.reportOf)
	s.mu.Unlock()
	for _, c := range claims {
		s.hear(c)
	}
	return open
}

// reportOf returns the report of another machine. The caller must hold s.mu.
func (s *syncer) reportOf(r reporter) Report {
	if r.forAPI {
		return s.state.Plan.Servers[r.node]
	}
	if s.others == nil {
		return Report{}
	}
	n, err := s.others.Get(r.node)
	if err != nil {
		return Report{}
	}
	return ReportOf(n)
}

func (s *syncer) exchange(ctx context.Context) error {
	plan := s.store.Read()
	var own *reports
	s.update(ctx, func() {
		if plan.Services == nil { // the leader writes them again if the ConfigMap was deleted
			plan.Services = s.state.Plan.Services
		}
		s.state.Plan, own = plan, s.reports
	})
	if own == nil {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	return errors.Join(s.reportNode(limited, own.node), s.reportServer(limited, plan, own.server))
}

// reportNode writes the annotation of this machine's Node, as soon as that exists.
func (s *syncer) reportNode(ctx context.Context, text string) error {
	if s.nodes == nil {
		return nil
	}
	name := s.machine.node
	if n, err := s.nodes.Get(name); err != nil || n.Annotations[reportAnnotation] == text {
		return nil
	}
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":%s}}`, patchOf(reportAnnotation, text))
	if _, err := s.client.CoreV1().Nodes().Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
		return fmt.Errorf("annotate node %s: %w", name, err)
	}
	return nil
}

// reportServer writes the report of this server, and deletes those of removed servers.
func (s *syncer) reportServer(ctx context.Context, plan Plan, text string) error {
	if !s.machine.server || s.opts.Removed(s.machine.node) {
		return nil
	}
	err := s.store.write(ctx, serverPrefix+s.machine.node, text)
	for name := range plan.Servers {
		if s.opts.Removed(name) {
			err = errors.Join(err, s.store.write(ctx, serverPrefix+name, ""))
		}
	}
	return err
}
