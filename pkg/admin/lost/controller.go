package lost

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"
	"k8s.io/kubernetes/pkg/util/taints"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

const (
	// retryPause is the pause while a node is not fit for service.
	retryPause = 3 * time.Second
	// readmitTimeout keeps one node from delaying the others.
	readmitTimeout = time.Minute
)

// Controller puts lost nodes back into service when they return. Only the leader runs it.
type Controller struct {
	Kubeconfig string
	Documents  *state.Store
	Nodes      *nodecache.Cache
}

// Run watches the nodes until ctx ends. It sends requests only for a node that has returned.
func (c Controller) Run(ctx context.Context) error {
	cluster, err := volumes.Connect(c.Documents, c.Kubeconfig)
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
	loop := poll.Loop{Changed: changed, Settle: time.Second, Warning: "returned node is still out of service"}
	return loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		list, failed := nodes.Lister().List(labels.Everything())
		for _, n := range list {
			if !HasReturned(n) {
				continue
			}
			if err := readmit(ctx, cluster, n); err != nil {
				failed = errors.Join(failed, fmt.Errorf("node %s: %w", n.Name, err))
			}
		}
		if failed != nil {
			return retryPause, failed
		}
		return 0, nil
	})
}

// HasReturned reports whether a node that is declared lost sends heartbeats again.
func HasReturned(n *corev1.Node) bool { return machines.IsLost(n) && nodefacts.HasHeartbeat(n) }

// readmit removes the taint when the old pods have stopped, and the data of restored volumes is safe.
func readmit(ctx context.Context, cluster *volumes.Cluster, n *corev1.Node) error {
	ctx, cancel := context.WithTimeout(ctx, readmitTimeout)
	defer cancel()
	if err := checkOldPodsStopped(ctx, cluster.Kube, n.Name); err != nil {
		return err
	}
	object := corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: n.Name, UID: n.UID}
	if err := planning.For(cluster).SetAside(ctx, n.Name, func(message string) {
		log.G(ctx).WithField("node", n.Name).WithField("reason", message).Warn("kept data of returned node")
		kubeclient.Record(ctx, cluster.Kube, kubeclient.Event{Object: object, Warning: true, Component: names.LostNodes, Reason: "VolumeDataKept", Message: message})
	}); err != nil {
		return err
	}
	node, err := cluster.Kube.CoreV1().Nodes().Get(ctx, n.Name, metav1.GetOptions{})
	if err != nil || !HasReturned(node) {
		return err
	}
	node.Spec.Taints, _ = taints.DeleteTaint(node.Spec.Taints, &machines.LostTaint)
	if _, err := cluster.Kube.CoreV1().Nodes().Update(ctx, node, metav1.UpdateOptions{}); err != nil {
		return fmt.Errorf("remove taint: %w", err)
	}
	log.G(ctx).WithField("node", n.Name).Info("lost node is back in service")
	return nil
}

// checkOldPodsStopped asks the node's runtime, because a deleted object does not prove that a pod has ended.
func checkOldPodsStopped(ctx context.Context, client kubernetes.Interface, node string) error {
	body, err := askKubelet(ctx, client, node, "runningpods/")
	if apierrors.IsMethodNotSupported(err) {
		return nil // enableDebuggingHandlers is false; local volumes are still checked for users
	}
	if err != nil {
		return fmt.Errorf("list running pods: %w", err)
	}
	var running corev1.PodList
	if err := json.Unmarshal(body, &running); err != nil {
		return fmt.Errorf("decode running pods: %w", err)
	}
	assigned, err := podsOn(ctx, client, node)
	if err != nil {
		return err
	}
	if old := oldPods(running.Items, assigned); len(old) > 0 {
		return fmt.Errorf("pod %q has not stopped yet", slices.Min(old))
	}
	return nil
}

// oldPods returns the names of the running pods that must stop.
func oldPods(running, assigned []corev1.Pod) (names []string) {
	for _, p := range running {
		static := !strings.Contains(string(p.UID), "-") // its UID is the hash of its file
		wanted := slices.ContainsFunc(assigned, func(a corev1.Pod) bool { return a.UID == p.UID && mayStay(a) })
		if !static && !wanted {
			names = append(names, p.Namespace+"/"+p.Name)
		}
	}
	return names
}
