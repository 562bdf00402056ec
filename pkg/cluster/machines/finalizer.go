package machines

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
)

// memberFinalizer delays the deletion of a server's Node until its etcd member is removed, or until
// the server proves to be running.
const memberFinalizer = "kelp.io/etcd-member"

// ServerNodes implements voters.Nodes. Its methods may only be called while the function of Run runs.
type ServerNodes struct {
	cache     *nodecache.Cache
	connect   func() (kubernetes.Interface, error)
	documents *state.Store
	machines  *registry.Cache

	client kubernetes.Interface
	nodes  corelisters.NodeLister
}

// NewServerNodes returns ServerNodes. The function connect returns a client that can change Nodes.
func NewServerNodes(nodes *nodecache.Cache, connect func() (kubernetes.Interface, error), documents *state.Store, machines *registry.Cache) *ServerNodes {
	return &ServerNodes{cache: nodes, connect: connect, documents: documents, machines: machines}
}

var _ voters.Nodes = (*ServerNodes)(nil)

// Run watches the Nodes while run runs, and returns its error.
func (s *ServerNodes) Run(ctx context.Context, run func(context.Context) error) error {
	client, err := s.connect()
	if err != nil {
		return err
	}
	nodes, err := s.cache.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	if nodes.WaitForSync(ctx) != nil {
		return nil // ctx is done
	}
	s.client, s.nodes = client, nodes.Lister()
	return run(ctx)
}

// Deleted implements voters.Nodes.
func (s *ServerNodes) Deleted(context.Context) (map[string]bool, error) {
	all, err := s.nodes.List(labels.Everything())
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	deleted := map[string]bool{}
	for _, n := range all {
		if n.DeletionTimestamp != nil && slices.Contains(n.Finalizers, memberFinalizer) {
			deleted[n.Name] = true
		}
	}
	return deleted, nil
}

// StillDeleted implements voters.Nodes.
func (s *ServerNodes) StillDeleted(ctx context.Context, name string) (bool, error) {
	n, err := s.client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("get node %s: %w", name, err)
	}
	return n.DeletionTimestamp != nil, nil
}

// Hold implements voters.Nodes.
func (s *ServerNodes) Hold(ctx context.Context, name string) error {
	n, err := s.nodes.Get(name)
	if err != nil || n.DeletionTimestamp != nil || slices.Contains(n.Finalizers, memberFinalizer) {
		return nil //nolint:nilerr // a server without a kubelet has no Node
	}
	return s.patch(ctx, n, append(slices.Clone(n.Finalizers), memberFinalizer))
}

// Release implements voters.Nodes.
func (s *ServerNodes) Release(ctx context.Context, name string) error {
	n, err := s.nodes.Get(name)
	if err != nil {
		return nil //nolint:nilerr // it is already deleted
	}
	return s.patch(ctx, n, slices.DeleteFunc(slices.Clone(n.Finalizers), func(f string) bool { return f == memberFinalizer }))
}

// ReleaseAll removes the finalizer from all Nodes, in a cluster without etcd members. A snapshot of
// an etcd cluster can be restored into SQLite.
func (s *ServerNodes) ReleaseAll(ctx context.Context) error {
	return s.Run(ctx, func(ctx context.Context) error {
		all, err := s.nodes.List(labels.Everything())
		if err != nil {
			return fmt.Errorf("list nodes: %w", err)
		}
		for _, n := range all {
			if i := slices.Index(n.Finalizers, memberFinalizer); i >= 0 {
				// Unlike a merge patch, this does not conflict with the heartbeats of a kubelet.
				patch := fmt.Sprintf(`[{"op":"test","path":"/metadata/finalizers/%d","value":%q},{"op":"remove","path":"/metadata/finalizers/%[1]d"}]`, i, memberFinalizer)
				_, err := s.client.CoreV1().Nodes().Patch(ctx, n.Name, types.JSONPatchType, []byte(patch), metav1.PatchOptions{FieldManager: "kelp"})
				if err != nil && !apierrors.IsNotFound(err) {
					return fmt.Errorf("remove finalizer of node %s: %w", n.Name, err)
				}
			}
		}
		return nil
	})
}

// Delete implements voters.Nodes. It keeps the Node of a machine that is not evicted.
func (s *ServerNodes) Delete(ctx context.Context, name string) error {
	return deleteNode(ctx, s.client, s.documents, name)
}

// Evicted implements voters.Nodes.
func (s *ServerNodes) Evicted(ctx context.Context, name string) (bool, error) {
	if m, _ := s.machines.ByName(name); m.State != registry.Evicted {
		return false, nil
	}
	// The machine may have joined again a moment ago.
	m, err := registry.Get(ctx, s.documents, name)
	if errors.Is(err, registry.ErrUnknown) {
		return false, nil
	}
	return m.State == registry.Evicted, err
}

// Evict implements voters.Nodes.
func (s *ServerNodes) Evict(ctx context.Context, name string) error {
	if err := registry.Evict(ctx, s.documents, name, time.Now()); err != nil && !errors.Is(err, registry.ErrUnknown) {
		return err
	}
	return nil
}

func (s *ServerNodes) patch(ctx context.Context, n *corev1.Node, finalizers []string) error {
	// The resource version prevents the loss of finalizers that others add.
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"finalizers": finalizers, "resourceVersion": n.ResourceVersion}})
	if err != nil {
		return fmt.Errorf("encode finalizers of node %s: %w", n.Name, err)
	}
	_, err = s.client.CoreV1().Nodes().Patch(ctx, n.Name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: "kelp"})
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) { // the caller retries after a conflict
		return fmt.Errorf("change finalizers of node %s: %w", n.Name, err)
	}
	return nil
}
