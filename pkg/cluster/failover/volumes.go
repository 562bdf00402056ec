package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// DeadNode is a node whose Lease is stale, and that no server reaches.
type DeadNode struct {
	Name string
	// Heartbeat is when its Lease was last written, or a later time.
	Heartbeat time.Time
	// Confirm returns an error after any sign of life.
	Confirm func(context.Context) error
}

// MoveVolumes gives volumes of a dead node to other nodes, and reports whether it has begun that for any.
type MoveVolumes func(context.Context, DeadNode) (bool, error)

// Reaches reports whether this server hears the kernel of a machine, or has its tunnel.
func (w Witness) Reaches(node string) bool { return w.opinionOf(node).reached() }

// handleDeadNode moves the volumes and replaces the pods of a node. Neither waits for the other.
func (m *monitor) handleDeadNode(ctx context.Context, s *suspect, reachable []*corev1.Node) error {
	var moving bool
	var volumes errgroup.Group
	if m.moveVolumes != nil {
		dead := DeadNode{
			Name: s.name, Heartbeat: cmp.Or(s.heartbeat.written, s.heartbeat.seen),
			Confirm: func(ctx context.Context) error { return m.checkStillDead(ctx, s) },
		}
		volumes.Go(func() (err error) {
			moving, err = m.moveVolumes(ctx, dead)
			return err
		})
	}
	unreplaced := m.replacePods(ctx, s, reachable)
	unmoved := volumes.Wait()
	if !moving || unreplaced != nil {
		return errors.Join(unreplaced, unmoved)
	}
	pods, err := m.podsOn(ctx, s.name)
	if err == nil {
		err = m.markUnreachable(ctx, s, pods) // so that the scheduler avoids the node
	}
	return errors.Join(err, unmoved)
}

func (m *monitor) podsOn(ctx context.Context, node string) (pods []*corev1.Pod, _ error) {
	list, err := m.client.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + node})
	if err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}
	for i := range list.Items {
		pods = append(pods, &list.Items[i])
	}
	return pods, nil
}
