package join

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/util/retry"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/labels"
)

// newNodeAge is the age up to which a Node without a record has the labels and taints with which
// its kubelet registered it.
const newNodeAge = 10 * time.Minute

// setLabels sets the labels and taints of the calling node.
func (s *Server) setLabels(ctx context.Context, r request) (any, error) {
	name := r.identity.node
	if name == "" {
		return nil, &httpError{status: http.StatusForbidden, text: "only nodes can set their labels and taints, with their certificate"}
	}
	var want labels.Settings
	if err := json.NewDecoder(r.Body).Decode(&want); err != nil {
		return nil, &httpError{status: http.StatusBadRequest, text: "decode request: " + err.Error()}
	}
	if err := (config.Node{Labels: want.Labels, Taints: want.Taints}).CheckLabels(); err != nil {
		return nil, &httpError{status: http.StatusBadRequest, text: err.Error()}
	}
	var applied labels.Settings
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() (err error) {
		applied, err = s.updateNode(ctx, r.client, name, want)
		return err
	})
	switch {
	case apierrors.IsNotFound(err) || errors.Is(err, registry.ErrUnknown):
		return nil, &httpError{status: http.StatusServiceUnavailable, text: fmt.Sprintf("node %s is not registered yet", name)}
	case apierrors.IsInvalid(err):
		return nil, &httpError{status: http.StatusBadRequest, text: err.Error()}
	case err != nil:
		return nil, err
	}
	return labels.Response{Conflicts: slices.DeleteFunc(want.Taints, func(t string) bool { return slices.Contains(applied.Taints, t) })}, nil
}

// updateNode changes the labels and taints of a Node, and records them in the registry. It returns
// those that were applied.
func (s *Server) updateNode(ctx context.Context, client kubernetes.Interface, name string, want labels.Settings) (labels.Settings, error) {
	node, err := client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return labels.Settings{}, fmt.Errorf("read node: %w", err)
	}
	m, err := registry.Get(ctx, s.opts.Documents, name)
	if err != nil {
		return labels.Settings{}, err
	}
	if m.Configured.Node == "" {
		if m.Configured, err = registry.ImportedConfigured(ctx, s.opts.Documents, name); err != nil {
			return labels.Settings{}, err
		}
	}
	record := func(c registry.Configured) error {
		return registry.Update(ctx, s.opts.Documents, name, func(m *registry.Machine) error {
			m.Configured = c
			return nil
		})
	}
	had := previous(m.Configured, node, want, s.now())
	next, applied := labels.Update(node, had, want)
	if !equality.Semantic.DeepEqual(node, next) {
		// A server that stops after the patch must not leave a label that no record knows.
		if err := record(registry.Configured{Node: node.UID, Settings: had, Pending: &applied}); err != nil {
			return labels.Settings{}, err
		}
		if err := patch(ctx, client, node, next); err != nil {
			return labels.Settings{}, err
		}
	}
	return applied, record(registry.Configured{Node: node.UID, Settings: applied})
}

// previous returns the labels and taints of a Node that come from the machine's configuration. If a
// new Node has no record, its kubelet registered it with those that kubelets may set.
func previous(c registry.Configured, node *corev1.Node, want labels.Settings, now time.Time) labels.Settings {
	if c.Node == node.UID && c.Pending != nil {
		return labels.Settle(node, c.Settings, *c.Pending)
	}
	if c.Node == node.UID {
		return c.Settings
	}
	if now.Sub(node.CreationTimestamp.Time) >= newNodeAge {
		return labels.Settings{}
	}
	return labels.Settings{Labels: config.Node{Labels: want.Labels}.KubeletLabels(), Taints: want.Taints}
}

// patch updates a Node to next. It fails if the Node has changed in the meantime, because all
// taints are in one list.
func patch(ctx context.Context, client kubernetes.Interface, node, next *corev1.Node) error {
	before := node.DeepCopy()
	before.ResourceVersion = "" // so that the patch contains it
	old, err := json.Marshal(before)
	if err != nil {
		return fmt.Errorf("encode node: %w", err)
	}
	changed, err := json.Marshal(next)
	if err != nil {
		return fmt.Errorf("encode node: %w", err)
	}
	diff, err := strategicpatch.CreateTwoWayMergePatch(old, changed, corev1.Node{})
	if err != nil {
		return fmt.Errorf("compare node: %w", err)
	}
	if _, err := client.CoreV1().Nodes().Patch(ctx, node.Name, types.StrategicMergePatchType, diff, metav1.PatchOptions{FieldManager: "kelp"}); err != nil {
		return fmt.Errorf("change labels and taints of node %s: %w", node.Name, err)
	}
	log.G(ctx).WithField("node", node.Name).Info("changed node labels and taints")
	return nil
}
