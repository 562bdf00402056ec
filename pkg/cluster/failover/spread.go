package failover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/pager"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// movesDocument has the moves by the UID of their ReplicaSet, so that a new leader repeats none.
	movesDocument = "spread"
	// A pass lists all pods, so the pause after it grows with their number.
	spreadPause, spreadPausePerPod = 20 * time.Second, 100 * time.Millisecond
)

// Spreader moves one replica of each stateless Deployment that has all on one node. Only the leader runs it.
type Spreader struct {
	Kubeconfig string
	Nodes      *nodecache.Cache
	Documents  *state.Store

	client kubernetes.Interface
}

// Run spreads replicas until ctx ends. It sends no requests while the cluster has one node.
func (s Spreader) Run(ctx context.Context) error {
	clients, err := kubeclient.Connect(s.Kubeconfig, "kelp-replica-spread")
	if err != nil {
		return err
	}
	s.client = clients.Kube
	nodes, err := s.Nodes.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	poll.Pause(ctx, calmTime) // after a start, or the loss of a leader, the status of nodes and pods is outdated
	defer health.Forget(ctx)
	return poll.Loop{Every: spreadPause, Warning: "failed to spread replicas"}.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		list, _ := nodes.Lister().List(labels.Everything()) // a cache returns no error
		if slices.ContainsFunc(list, isSpared) {            // the last leader stopped during a move
			return 0, s.untaint(ctx)
		}
		if len(list) < 2 {
			health.Forget(ctx)
			return 0, nil
		}
		if upgrading, err := isUpgrading(ctx, clients.Dynamic); err != nil || upgrading {
			return 0, err
		}
		p, err := s.listPods(ctx)
		if err != nil {
			return 0, fmt.Errorf("list pods: %w", err)
		}
		return max(spreadPause, time.Duration(p.pods)*spreadPausePerPod), s.moveOne(ctx, p, time.Now())
	})
}

// isUpgrading reports whether kelp is upgrading, restarting or rebooting nodes.
func isUpgrading(ctx context.Context, client dynamic.Interface) (bool, error) {
	found, err := client.Resource(apis.Upgrades).List(ctx, metav1.ListOptions{})
	if err != nil {
		return false, ignoreNotFound(fmt.Errorf("list upgrades: %w", err))
	}
	all, err := apis.DecodeAll[apis.Upgrade](found.Items)
	return slices.ContainsFunc(all, func(u apis.Upgrade) bool { return !u.Finished() }), err
}

func (s Spreader) listPods(ctx context.Context) (*placement, error) {
	p := &placement{sets: map[types.UID]replicas{}, requested: map[string]corev1.ResourceList{}}
	pages := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
		return s.client.CoreV1().Pods("").List(ctx, o)
	})
	return p, pages.EachListItem(ctx, metav1.ListOptions{}, func(o runtime.Object) error {
		p.add(o.(*corev1.Pod))
		return nil
	})
}

// moveOne evicts at most one pod. It waits for the replacement of the one before, so that a node on which
// pods do not work does not take a replica from each workload at once.
func (s Spreader) moveOne(ctx context.Context, p *placement, now time.Time) error {
	past, err := state.Get[map[types.UID]moves](ctx, s.Documents, movesDocument)
	if err != nil {
		return err
	}
	if past, err = s.review(ctx, p, past, now); err != nil {
		return err
	}
	for set, m := range past {
		if m.From != "" || p.sets[set].unready && now.Sub(m.Last) < firstMovePause {
			return nil
		}
	}
	listNodes := sync.OnceValues(func() (*corev1.NodeList, error) { return s.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{}) })
	var failed error
	for _, set := range slices.Sorted(maps.Keys(p.sets)) {
		r := p.sets[set]
		if !r.crowded(now) {
			continue
		}
		pod, err := s.sparePod(ctx, r.newest)
		if pod == nil {
			failed = errors.Join(failed, ignoreNotFound(err))
			continue
		}
		nodes, err := listNodes()
		if err != nil {
			return fmt.Errorf("list nodes: %w", err)
		}
		from := slices.IndexFunc(nodes.Items, func(n corev1.Node) bool { return n.Name == r.node })
		spared := past[set].spared()
		takes := func(to corev1.Node) bool {
			return !slices.Contains(spared, to.Name) && p.fits(pod, &nodes.Items[from], &to) && past[set].allow(r, &to, now)
		}
		// The dry run asks the disruption budgets and the admission webhooks.
		if from >= 0 && slices.ContainsFunc(nodes.Items, takes) && s.evict(ctx, pod, metav1.DryRunAll) == nil {
			return s.move(ctx, pod, spared, now)
		}
	}
	return failed
}

// sparePod reads a pod, and returns nil unless it may move.
func (s Spreader) sparePod(ctx context.Context, name types.NamespacedName) (*corev1.Pod, error) {
	pod, err := s.client.CoreV1().Pods(name.Namespace).Get(ctx, name.Name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	owners, err := newOwnerReader(s.client).of(ctx, pod)
	if err != nil || !maySpread(pod, owners) {
		return nil, err
	}
	return pod, nil
}

// move records the move first: a crash between the two steps must not cause a second one.
func (s Spreader) move(ctx context.Context, pod *corev1.Pod, spared []string, now time.Time) error {
	set := metav1.GetControllerOf(pod).UID
	if err := state.Update(ctx, s.Documents, movesDocument, func(past *map[types.UID]moves) error {
		next := map[types.UID]moves{}
		maps.Copy(next, *past)
		next[set] = moves{Count: next[set].Count + 1, Last: now, From: pod.Spec.NodeName, Deadline: now.Add(patienceFor(pod)), Failures: next[set].Failures}
		*past = next
		return nil
	}); err != nil {
		return err
	}
	if err := s.replace(ctx, pod, spared, func() error { return s.evict(ctx, pod) }); err != nil {
		return fmt.Errorf("evict pod %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	log.G(ctx).WithField("node", pod.Spec.NodeName).WithField("name", pod.Namespace+"/"+pod.Name).Info("evicted pod, because all replicas were on one node")
	kubeclient.Record(ctx, s.client, kubeclient.Event{
		Object:    corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
		Component: names.ReplicaSpread, Reason: "Spread", Message: "Replacing the pod, because all replicas are on node " + pod.Spec.NodeName,
	})
	return nil
}

func (s Spreader) evict(ctx context.Context, pod *corev1.Pod, dryRun ...string) error {
	return s.client.PolicyV1().Evictions(pod.Namespace).Evict(ctx, &policyv1.Eviction{
		ObjectMeta:    metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name},
		DeleteOptions: &metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(pod.UID)), DryRun: dryRun},
	})
}
