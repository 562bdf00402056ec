package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Cluster is a Client that also reaches the API and the nodes.
type Cluster struct {
	*Client
	kube kubernetes.Interface
	Jobs caller
}

// Connect returns the Cluster of a server. The kubeconfig is that of kelp itself.
func Connect(documents *state.Store, kubeconfig string) (*Cluster, error) {
	rest, err := kubeclient.Config(kubeconfig)
	if err != nil {
		return nil, err
	}
	rest.UserAgent, rest.Timeout = "kelp-volumes", 30*time.Second
	clients, err := kubeclient.For(rest)
	if err != nil {
		return nil, err
	}
	nodes, err := peer.NewNodes(rest, func(ctx context.Context) ([]string, error) { return registry.RunningAPIServers(ctx, clients.Kube) })
	if err != nil {
		return nil, err
	}
	jobs := caller{Send: nodes.Do, Patience: 30 * time.Second, Pause: 2 * time.Second}
	return &Cluster{Client: NewClient(documents), kube: clients.Kube, Jobs: jobs}, nil
}

// Open returns the Cluster for a command on a server. The caller must close it.
func Open(cfg config.Config) (*Cluster, error) {
	ds := datastore.New(cfg)
	documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return ds.Client() }, Paths: cfg.Paths(), Server: cfg.Node.Name})
	return Connect(documents, pki.KubeconfigOf(cfg.Paths(), pki.Kelp))
}

// Close closes the connection to the datastore.
func (c *Cluster) Close() error { return c.Documents.Close() }

// volume is a local volume with its claim.
type volume struct {
	pv    *corev1.PersistentVolume
	claim *corev1.PersistentVolumeClaim
}

func (v volume) name() string      { return v.claim.Namespace + "/" + v.claim.Name }
func (v volume) node() string      { return volumedir.NodeOf(v.pv) }
func (v volume) path() string      { return volumedir.PathOf(v.pv) }
func (v volume) directory() string { return filepath.Base(v.path()) }

// ephemeral reports whether the claim is deleted with its pod.
func (v volume) ephemeral() bool {
	owner := metav1.GetControllerOf(v.claim)
	return owner != nil && owner.Kind == "Pod"
}

// wanted reports whether snapshots contain the volume.
func (v volume) wanted() bool { return !excluded(v.claim) && !v.ephemeral() }

func (v volume) shape() volumedir.Shape {
	s := volumedir.ShapeOf(v.pv)
	s.Bytes = v.claim.Spec.Resources.Requests.Storage().Value()
	return s
}

// isLocal reports whether the provisioner has created a PersistentVolume.
func isLocal(pv *corev1.PersistentVolume) bool {
	dir := filepath.Base(volumedir.PathOf(pv))
	return volumedir.NodeOf(pv) != "" && pv.Spec.ClaimRef != nil && volumedir.ValidName(dir) && strings.HasPrefix(dir, pv.Name+"_")
}

// volumes returns the local volumes that have a claim, sorted by claim.
func (c *Cluster) volumes(ctx context.Context) ([]volume, error) {
	pvs, err := c.kube.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list PersistentVolumes: %w", err)
	}
	claims, err := c.kube.CoreV1().PersistentVolumeClaims("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list PersistentVolumeClaims: %w", err)
	}
	byUID := map[types.UID]*corev1.PersistentVolumeClaim{}
	for i := range claims.Items {
		byUID[claims.Items[i].UID] = &claims.Items[i]
	}
	var list []volume
	for i := range pvs.Items {
		if pv := &pvs.Items[i]; isLocal(pv) && byUID[pv.Spec.ClaimRef.UID] != nil {
			list = append(list, volume{pv, byUID[pv.Spec.ClaimRef.UID]})
		}
	}
	slices.SortFunc(list, func(a, b volume) int { return cmp.Compare(a.name(), b.name()) })
	return list, nil
}

// gone reports whether a machine no longer belongs to the cluster. One that is only down does.
func (c *Cluster) gone(ctx context.Context, name string) (bool, error) {
	m, err := registry.Get(ctx, c.Documents, name)
	switch {
	case errors.Is(err, registry.ErrUnknown), err == nil && m.State == registry.Evicted:
		return true, nil
	case err != nil || m.State == registry.Joined:
		return false, err
	}
	if _, err = c.kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{}); apierrors.IsNotFound(err) {
		return true, nil
	}
	return false, err
}

func isReady(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// event records an event of a claim.
func (c *controller) event(ctx context.Context, claim string, warning bool, reason, message string) {
	namespace, name, _ := strings.Cut(claim, "/")
	object := corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: namespace, Name: name}
	if found, err := c.kube.CoreV1().PersistentVolumeClaims(namespace).Get(ctx, name, metav1.GetOptions{}); err == nil {
		object.UID = found.UID // kubectl describe needs it
	}
	kubeclient.Record(ctx, c.kube, kubeclient.Event{Object: object, Warning: warning, Reason: reason, Message: message, Component: "volumes"})
}
