package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Cluster is a Client that also reaches the API and the nodes.
type Cluster struct {
	*Client
	Kube kubernetes.Interface
	Jobs job.Caller
	// KeepDeleted returns the setting volumes.keepDeleted. If it is nil, the default applies.
	KeepDeleted func() time.Duration
	// ServerEpoch is that of this server. Only Open and InEpoch set it, for those who show whether claims fail over, or
	// judge the trash.
	ServerEpoch *fencing.Epoch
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
	jobs := job.Caller{Send: nodes.Do, SendData: nodes.Send, Patience: 30 * time.Second, Pause: 2 * time.Second}
	return &Cluster{Client: NewClient(documents), Kube: clients.Kube, Jobs: jobs}, nil
}

// Open returns the Cluster for a command on a server. The caller must close it.
func Open(cfg config.Config) (*Cluster, error) {
	epoch, err := fencing.Current(cfg.Paths())
	if err != nil {
		return nil, err
	}
	c, err := Connect(state.Open(cfg), pki.KubeconfigOf(cfg.Paths(), pki.Kelp))
	if err != nil {
		return nil, err
	}
	c.ServerEpoch = &epoch
	c.KeepDeleted = func() time.Duration { return time.Duration(cfg.Volumes.KeepDeleted) }
	return c, nil
}

// InEpoch returns the cluster as a server with an epoch sees it.
func (c Cluster) InEpoch(epoch fencing.Epoch) *Cluster {
	c.ServerEpoch = &epoch
	return &c
}

func (c *Cluster) keepDeleted() time.Duration {
	if c.KeepDeleted == nil {
		return time.Duration(config.Default().Volumes.KeepDeleted)
	}
	return c.KeepDeleted()
}

// Close closes the connection to the datastore.
func (c *Cluster) Close() error { return c.Documents.Close() }

// Volume is a PersistentVolume with its claim.
type Volume struct {
	PV    *corev1.PersistentVolume
	Claim *corev1.PersistentVolumeClaim
}

// Name returns the claim as namespace/name.
func (v Volume) Name() string { return v.Claim.Namespace + "/" + v.Claim.Name }

// Node returns the node that has the directory.
func (v Volume) Node() string { return volumedir.NodeOf(v.PV) }

// Path returns the path of the directory.
func (v Volume) Path() string { return volumedir.PathOf(v.PV) }

// Directory returns the name of the directory, or the path of a static volume.
func (v Volume) Directory() string {
	if volumedir.IsStatic(v.PV) {
		return v.Path()
	}
	return filepath.Base(v.Path())
}

// Ephemeral reports whether the claim is deleted with its pod.
func (v Volume) Ephemeral() bool {
	owner := metav1.GetControllerOf(v.Claim)
	return owner != nil && owner.Kind == "Pod"
}

// Wanted reports whether snapshots contain the volume.
func (v Volume) Wanted() bool { return !excluded(v.Claim) && !v.Ephemeral() }

// Shape returns what is needed to create the claim and its volume again.
func (v Volume) Shape() volumedir.Shape {
	s := volumedir.ShapeOf(v.PV)
	s.Bytes = v.Claim.Spec.Resources.Requests.Storage().Value()
	s.OfClaim = volumedir.MetadataOf(v.Claim.ObjectMeta)
	return s
}

// Identity returns what tells the copies of the volume from those of other claims with the same name.
func (v Volume) Identity() copies.Identity {
	return copies.IdentityOf(v.PV.Name, volumedir.ShapeOf(v.PV))
}

// MayHaveStandby reports whether the provisioner has created the volume for a claim that outlasts its pods.
func (v Volume) MayHaveStandby() bool { return IsLocal(v.PV) && !v.Ephemeral() }

// IsLocal reports whether the provisioner has created a PersistentVolume.
func IsLocal(pv *corev1.PersistentVolume) bool {
	dir := filepath.Base(volumedir.PathOf(pv))
	return volumedir.NodeOf(pv) != "" && pv.Spec.ClaimRef != nil && volumedir.ValidName(dir) && strings.HasPrefix(dir, pv.Name+"_")
}

// Volumes returns the volumes that kelp can back up, sorted by claim.
func (c *Cluster) Volumes(ctx context.Context) ([]Volume, error) {
	all, err := c.Bound(ctx)
	return slices.DeleteFunc(all, func(v Volume) bool { return v.Omitted() != "" }), err
}

// Bound returns the volumes of all types that have a claim, sorted by claim.
func (c *Cluster) Bound(ctx context.Context) ([]Volume, error) {
	pvs, claims, err := c.listObjects(ctx)
	return boundOf(pvs, claims), err
}

func (c *Cluster) listObjects(ctx context.Context) ([]corev1.PersistentVolume, []corev1.PersistentVolumeClaim, error) {
	pvs, err := c.Kube.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, nil, fmt.Errorf("list PersistentVolumes: %w", err)
	}
	claims, err := c.Kube.CoreV1().PersistentVolumeClaims("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, nil, fmt.Errorf("list PersistentVolumeClaims: %w", err)
	}
	return pvs.Items, claims.Items, nil
}

func boundOf(pvs []corev1.PersistentVolume, claims []corev1.PersistentVolumeClaim) []Volume {
	byUID := map[types.UID]*corev1.PersistentVolumeClaim{}
	for i := range claims {
		byUID[claims[i].UID] = &claims[i]
	}
	var list []Volume
	for i := range pvs {
		if pv := &pvs[i]; pv.Spec.ClaimRef != nil && byUID[pv.Spec.ClaimRef.UID] != nil {
			list = append(list, Volume{pv, byUID[pv.Spec.ClaimRef.UID]})
		}
	}
	slices.SortFunc(list, func(a, b Volume) int { return cmp.Compare(a.Name(), b.Name()) })
	return list
}

// VolumeOf returns the volume of a claim.
func (c *Cluster) VolumeOf(ctx context.Context, claim string) (Volume, error) {
	all, err := c.Volumes(ctx)
	i := slices.IndexFunc(all, func(v Volume) bool { return v.Name() == claim })
	if i < 0 {
		return Volume{}, cmp.Or(err, errors.New("it has no local volume"))
	}
	return all[i], nil
}

// Gone reports whether a machine no longer belongs to the cluster. One that is only down does.
func (c *Cluster) Gone(ctx context.Context, name string) (bool, error) {
	m, err := registry.Get(ctx, c.Documents, name)
	switch {
	case errors.Is(err, registry.ErrUnknown), err == nil && m.State == registry.Evicted:
		return true, nil
	case err != nil || m.State == registry.Joined:
		return false, err
	}
	if _, err = c.Kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{}); apierrors.IsNotFound(err) {
		return true, nil
	}
	return false, err
}

// ExcludeAnnotation leaves a claim out of backups.
const ExcludeAnnotation = "backup.kelp.io/exclude"

// excluded reports whether a claim is left out of backups. An invalid value excludes nothing.
func excluded(claim *corev1.PersistentVolumeClaim) bool {
	yes, _ := strconv.ParseBool(claim.Annotations[ExcludeAnnotation])
	return yes
}

// GoneOrLost reports whether a machine has left the cluster, or was declared lost and has not returned.
func (c *Cluster) GoneOrLost(ctx context.Context, name string) (bool, error) {
	if gone, err := c.Gone(ctx, name); gone || err != nil {
		return gone, err
	}
	node, err := c.Kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	return err == nil && machines.IsLost(node) && !nodefacts.Ready(node), err
}
