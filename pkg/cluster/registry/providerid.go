package registry

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// MayHaveProviderID returns a RejectedError if a machine with another name has a provider ID.
func MayHaveProviderID(ctx context.Context, s *state.Store, name, id string, now time.Time) error {
	all, err := List(ctx, s)
	if err != nil {
		return err
	}
	return checkProviderID(name, id, all, now)
}

func checkProviderID(name, id string, all []Machine, now time.Time) error {
	for _, m := range all {
		justLeft := m.State == Leaving && now.Sub(m.Since) < deletedNodeTimeout
		if id != "" && m.Name != name && m.Assigned.ProviderID == id && (m.State == Joined || justLeft) {
			return &RejectedError{Temporary: justLeft, Reason: fmt.Sprintf(
				"provider ID %q is already registered by node %s: set another one with --node-provider-id or, if that machine is lost, run kelp node evict %[2]s on a server", id, m.Name)}
		}
	}
	return nil
}

// SetProviderID records the provider ID that a registered machine states. It returns a RejectedError
// if another machine has it, or if this one has another. An autoscaler deletes the instance with the
// ID of a Node, so a node must not be able to choose one later.
func SetProviderID(ctx context.Context, s *state.Store, name, id string, now time.Time) error {
	if m, err := Get(ctx, s, name); err != nil || m.Assigned.ProviderID == id {
		return err
	}
	if err := MayHaveProviderID(ctx, s, name, id, now); err != nil {
		return err
	}
	if err := Update(ctx, s, name, func(m *Machine) error {
		if have := m.Assigned.ProviderID; have != "" && have != id {
			return &RejectedError{Reason: fmt.Sprintf("node %s has the provider ID %q, which cannot change to %q: correct node.providerID, or evict the node and join again", name, have, id)}
		}
		m.Assigned.ProviderID = id
		return nil
	}); err != nil {
		return err
	}
	// At least one of two machines that state the same ID at the same time finds the other one here.
	all, err := List(ctx, s)
	if err != nil {
		return err
	}
	var rejected *RejectedError
	if errors.As(checkProviderID(name, id, all, now), &rejected) {
		rejected.Temporary = true
		return errors.Join(rejected, releaseProviderID(ctx, s, name, id))
	}
	for _, m := range all { // those that have left must not register their Node with it again
		if m.Name != name && m.Assigned.ProviderID == id {
			if err := releaseProviderID(ctx, s, m.Name, id); err != nil {
				return err
			}
		}
	}
	return nil
}

func releaseProviderID(ctx context.Context, s *state.Store, name, id string) error {
	return ignoreUnknown(Update(ctx, s, name, func(m *Machine) error {
		if m.Assigned.ProviderID == id {
			m.Assigned.ProviderID = ""
		}
		return nil
	}))
}

// stateProviderID records the provider ID of this server. A rejection must not stop the control plane.
// A server that was restored on another instance has a new ID, and may be the only one, which cannot be
// evicted. So it can register its Node with the new ID after that was deleted.
func (c *Controller) stateProviderID(ctx context.Context) error {
	id := c.cfg.ProviderID()
	if id == "" {
		return nil
	}
	err := SetProviderID(ctx, c.store, c.cfg.Node.Name, id, time.Now())
	var rejected *RejectedError
	if !errors.As(err, &rejected) {
		return err
	}
	if !rejected.Temporary && MayHaveProviderID(ctx, c.store, c.cfg.Node.Name, id, time.Now()) == nil {
		c.Machines.changedID.Store(&statedID{c.cfg.Node.Name, id})
		err = fmt.Errorf("this server has another provider ID than %q: to change it, run kelp kubectl delete node %s", id, c.cfg.Node.Name)
	}
	log.G(ctx).WithError(err).Warn("failed to register provider ID")
	return nil
}

// statedID is the provider ID in the configuration of a node.
type statedID struct{ node, id string }

// patchProviderID writes the provider ID of a machine into its Node, which has none. The kubelet sets
// it only in a Node that it creates.
func (c *Controller) patchProviderID(ctx context.Context, client kubernetes.Interface, node *corev1.Node) error {
	m, err := Get(ctx, c.store, node.Name) // the cache may have the machine that had the name before
	if err != nil || m.Assigned.ProviderID == "" {
		return ignoreUnknown(err)
	}
	var patch struct {
		Metadata metav1.ObjectMeta `json:"metadata"`
		Spec     corev1.NodeSpec   `json:"spec"`
	}
	patch.Metadata.ResourceVersion, patch.Spec.ProviderID = node.ResourceVersion, m.Assigned.ProviderID
	text, err := json.Marshal(patch)
	if err == nil {
		_, err = client.CoreV1().Nodes().Patch(ctx, node.Name, types.MergePatchType, text, metav1.PatchOptions{FieldManager: "kelp"})
	}
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) { // the change that conflicts is recorded next
		return fmt.Errorf("set provider ID: %w", err)
	}
	return nil
}
