package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/cluster/failover"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// surveyTimeout is how long a machine may take to describe its pairs.
const surveyTimeout = 8 * time.Second

// observation is the state of some claims and their machines.
type observation struct {
	claims   []*pairedClaim
	machines map[string]standby.Machine
	unread   error // of the claims that are left out
}

// pairedClaim is a claim that has a pair or asks for one. It may no longer exist.
type pairedClaim struct {
	standby.View
	records  []standby.Record
	volume   volumes.Volume // zero unless the view has a node
	transfer operation.Operation
	pods     []*corev1.Pod
	pending  bool // it has no volume yet, or is being deleted
}

// observe reads the claims after their records, and asks their machines. Dead nodes are not asked.
func (p *pairs) observe(ctx context.Context, claims []string, records []standby.Record, dead ...string) (observation, error) {
	var seen observation
	involved := sets.New[string]()
	pods := map[string][]corev1.Pod{} // by namespace
	for _, name := range claims {
		c, err := p.readClaim(ctx, name, pods)
		if err != nil {
			seen.unread = errors.Join(seen.unread, fmt.Errorf("claim %s: %w", name, err))
			continue
		}
		involved.Insert(c.Node)
		for _, r := range records {
			if r.Claim == name {
				c.records = append(c.records, r)
				involved.Insert(r.Primary, r.Standby)
			}
		}
		seen.claims = append(seen.claims, c)
	}
	machines, nodes, err := p.askMachines(ctx, involved.Delete(""), dead)
	if err != nil {
		return seen, err
	}
	seen.machines = machines
	for _, c := range seen.claims {
		c.Now = time.Now()
		c.Machines = machines
		c.Unfit = map[string]bool{}
		for name := range machines {
			c.Unfit[name] = !fitsAll(nodes[name], c.pods)
		}
	}
	return seen, nil
}

func fitsAll(node *corev1.Node, pods []*corev1.Pod) bool {
	if node == nil {
		return false
	}
	return !slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return !failover.FitsElsewhere(pod, []*corev1.Node{node}) })
}

// readClaim reads the transfer of a claim before its volume, which the transfer changes.
func (p *pairs) readClaim(ctx context.Context, name string, pods map[string][]corev1.Pod) (*pairedClaim, error) {
	op, err := p.Operations.Get(ctx, operation.TransferName(name))
	if err != nil {
		return nil, err
	}
	c := &pairedClaim{transfer: op, View: standby.View{Claim: name, Epoch: p.epoch.ID, Busy: op.Active(), FailoverDisabled: !p.failover.Enabled()}}
	if op.Transfer != nil && op.Error == "" {
		c.Replaced = op.Transfer.Stopped
	}
	namespace, short, _ := strings.Cut(name, "/")
	claim, err := p.Kube.CoreV1().PersistentVolumeClaims(namespace).Get(ctx, short, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return c, nil
	}
	if err != nil {
		return nil, err
	}
	c.Mode = standby.ModeOf(claim.Annotations)
	c.pending = claim.Spec.VolumeName == "" || claim.DeletionTimestamp != nil
	if claim.Spec.VolumeName == "" {
		return c, nil
	}
	pv, err := p.Kube.CoreV1().PersistentVolumes().Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		c.Busy = true // a transfer creates it again, or the copy is needed for a recovery
		return c, nil
	}
	if err != nil {
		return nil, err
	}
	v := volumes.Volume{PV: pv, Claim: claim}
	if !v.MayHaveStandby() || pv.Spec.ClaimRef.UID != claim.UID { // a user can name any volume in a claim
		return c, nil
	}
	c.volume = v
	c.Node = v.Node()
	c.Directory = v.Directory()
	return c, p.readPods(ctx, c, pods)
}

// readPods finds the pods of a claim. It lists those of each namespace once.
func (p *pairs) readPods(ctx context.Context, c *pairedClaim, byNamespace map[string][]corev1.Pod) error {
	claim := c.volume.Claim
	if _, listed := byNamespace[claim.Namespace]; !listed {
		list, err := p.Kube.CoreV1().Pods(claim.Namespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return fmt.Errorf("list pods: %w", err)
		}
		byNamespace[claim.Namespace] = list.Items
	}
	for _, pod := range byNamespace[claim.Namespace] {
		if !mounts(&pod, claim.Name) || hasEnded(&pod) || pod.DeletionTimestamp != nil {
			continue
		}
		c.pods = append(c.pods, &pod)
		shared, err := p.hasOtherClaim(ctx, &pod, claim)
		if err != nil {
			return err
		}
		if shared {
			c.SharedPod = pod.Name
		}
	}
	return nil
}

// hasOtherClaim reports whether a pod has another claim that ties it to its node.
func (p *pairs) hasOtherClaim(ctx context.Context, pod *corev1.Pod, own *corev1.PersistentVolumeClaim) (bool, error) {
	for _, v := range pod.Spec.Volumes {
		if v.PersistentVolumeClaim == nil || v.PersistentVolumeClaim.ClaimName == own.Name {
			continue
		}
		other, err := p.Kube.CoreV1().PersistentVolumeClaims(pod.Namespace).Get(ctx, v.PersistentVolumeClaim.ClaimName, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return true, nil
		}
		if err != nil {
			return false, err
		}
		forManyNodes := slices.Contains(other.Spec.AccessModes, corev1.ReadWriteMany) || slices.Contains(other.Spec.AccessModes, corev1.ReadOnlyMany)
		if !forManyNodes || ptr.Equal(other.Spec.StorageClassName, own.Spec.StorageClassName) {
			return true, nil
		}
	}
	return false, nil
}
