package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"
	"sigs.k8s.io/sig-storage-lib-external-provisioner/v13/controller"

	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// provisioner implements controller.Provisioner.
type provisioner struct {
	client  kubernetes.Interface
	volumes corelisters.PersistentVolumeLister
	deleted deletedClaims
	admit   func(context.Context, *corev1.PersistentVolumeClaim) error
	nodes   interface {
		create(ctx context.Context, node, volume string, how creation) (path string, err error)
		remove(ctx context.Context, node, volume, path string, origin volumedir.Origin) error
	}
}

var _ controller.Provisioner = (*provisioner)(nil)

// Provision creates a volume on the node that the scheduler selected. After an error of that node, the
// scheduler selects a node again.
func (p *provisioner) Provision(ctx context.Context, o controller.ProvisionOptions) (*corev1.PersistentVolume, controller.ProvisioningState, error) {
	if err := check(o); err != nil {
		return nil, controller.ProvisioningFinished, err
	}
	switch err := p.admit(ctx, o.PVC); {
	case errors.Is(err, ErrNode):
		return nil, controller.ProvisioningReschedule, err
	case err != nil:
		return nil, controller.ProvisioningFinished, err
	}
	all, err := p.volumes.List(labels.Everything())
	if err != nil {
		return nil, controller.ProvisioningFinished, fmt.Errorf("list PersistentVolumes: %w", err)
	}
	nodePath := nodePathOf(o.StorageClass)
	others := slices.ContainsFunc(all, func(pv *corev1.PersistentVolume) bool {
		return volumedir.NodeOf(pv) == o.SelectedNodeName && volumedir.NodePathOf(volumedir.PathOf(pv)) == nodePath && pv.Status.Phase == corev1.VolumeBound
	})
	how := creation{nodePath: nodePath, others: others, subvolume: nodePath == "" && standby.ModeOf(o.PVC.Annotations).WantsCopy()}
	path, err := p.nodes.create(ctx, o.SelectedNodeName, directoryOf(o), how)
	if err != nil {
		return nil, controller.ProvisioningReschedule, err
	}
	if notice := volumedir.OneNodeNotice(o.PVC.Spec.AccessModes, o.SelectedNodeName); notice != "" {
		p.event(ctx, o.PVC, volumedir.OneNodeReason, notice)
	}
	pv, err := volumeOf(o, path)
	if err != nil {
		return nil, controller.ProvisioningFinished, err
	}
	volumedir.SetCreated(pv, time.Now())
	if owners := volumedir.OwnersOf(o.PVC); owners != "" {
		metav1.SetMetaDataAnnotation(&pv.ObjectMeta, volumedir.OwnersAnnotation, owners)
	}
	return pv, controller.ProvisioningFinished, nil
}

// Delete moves the data of a PersistentVolume to the trash. It reads the current object, because the
// cache of the controller can be outdated.
func (p *provisioner) Delete(ctx context.Context, cached *corev1.PersistentVolume) error {
	pv, err := p.client.CoreV1().PersistentVolumes().Get(ctx, cached.Name, metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("read PersistentVolume: %w", err)
	}
	if err != nil || pv.UID != cached.UID || !released(pv) {
		return &controller.IgnoredError{Reason: "no longer released"}
	}
	all, err := p.volumes.List(labels.Everything())
	if err != nil {
		return fmt.Errorf("list PersistentVolumes: %w", err)
	}
	if err := removable(pv, all); err != nil {
		return err
	}
	node := volumedir.NodeOf(pv)
	err = p.discard(ctx, pv)
	if errors.Is(err, peer.ErrUnreachable) {
		if _, gone := p.client.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{}); apierrors.IsNotFound(gone) {
			log.G(ctx).WithField("name", pv.Name).WithField("node", node).Info("deleted volume of removed node without its data")
			return nil
		}
	}
	return err
}

// nodes creates and removes volumes on nodes.
type nodes struct{ client *peer.Nodes }

// creation is how a node creates a volume.
type creation struct {
	nodePath  string
	others    bool // it first checks that the disk of its other volumes is there
	subvolume bool
}

// create creates a volume on a node and returns its path.
func (n *nodes) create(ctx context.Context, node, volume string, how creation) (string, error) {
	query := url.Values{othersQuery: {strconv.FormatBool(how.others)}, subvolumeQuery: {strconv.FormatBool(how.subvolume)}}
	if how.nodePath != "" {
		query.Set(nodePathQuery, how.nodePath)
	}
	path, err := n.client.Do(ctx, http.MethodPut, pathAt(node, volume)+"?"+query.Encode())
	if err != nil {
		return "", fmt.Errorf("create volume on node %s: %w", node, err)
	}
	if !volumedir.IsPathOf(path, volume) {
		return "", fmt.Errorf("create volume on node %s: node returned invalid path %q", node, path)
	}
	if volumedir.NodePathOf(path) != how.nodePath {
		return "", fmt.Errorf("create volume on node %s: parameter %s: %w", node, volumedir.NodePathParameter, peer.ErrUnsupported)
	}
	return path, nil
}

// remove moves a volume to the trash of its node.
func (n *nodes) remove(ctx context.Context, node, volume, path string, origin volumedir.Origin) error {
	text, err := json.Marshal(origin)
	if err != nil {
		return err
	}
	query := url.Values{pathQuery: {path}, originQuery: {string(text)}}
	if _, err := n.client.Do(ctx, http.MethodDelete, pathAt(node, volume)+"?"+query.Encode()); err != nil {
		return fmt.Errorf("remove volume on node %s: %w", node, err)
	}
	return nil
}

func pathAt(node, volume string) string {
	return ServerPath + url.PathEscape(node) + "/" + url.PathEscape(volume)
}
