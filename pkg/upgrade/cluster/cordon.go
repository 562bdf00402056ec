package cluster

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
)

// cordonAnnotation is the annotation of a Node with the UID of the Upgrade that has cordoned it. One
// request sets both. So each leader can tell that from a cordon of the user, also without the Upgrade.
const cordonAnnotation = "kelp.io/cordoned-by"

// nodePatch is a merge patch of a Node. An annotation that is nil is removed.
type nodePatch struct {
	Metadata struct {
		Annotations map[string]*string `json:"annotations"`
	} `json:"metadata"`
	Spec struct {
		Unschedulable *bool `json:"unschedulable,omitempty"`
	} `json:"spec,omitzero"`
}

// annotation returns a patch that sets an annotation, or removes it if value is nil.
func annotation(key string, value *string) (p nodePatch) {
	p.Metadata.Annotations = map[string]*string{key: value}
	return p
}

func (p nodePatch) apply(ctx context.Context, client kubernetes.Interface, node string) error {
	text, err := json.Marshal(p)
	if err == nil {
		_, err = client.CoreV1().Nodes().Patch(ctx, node, types.MergePatchType, text, metav1.PatchOptions{FieldManager: "kelp"})
	}
	return err
}

// cordon cordons a node for an Upgrade. It returns false if the user has cordoned it.
func cordon(ctx context.Context, client kubernetes.Interface, name string, by types.UID) (ours bool, err error) {
	node, err := client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{}) // the cache can be outdated
	if err != nil {
		return false, fmt.Errorf("get node %s: %w", name, err)
	}
	if owner := node.Annotations[cordonAnnotation]; node.Spec.Unschedulable && (owner == "" || owner == string(by)) {
		return owner != "", nil
	}
	p := annotation(cordonAnnotation, new(string(by)))
	p.Spec.Unschedulable = new(true)
	if err := p.apply(ctx, client, name); err != nil {
		return false, fmt.Errorf("cordon node %s: %w", name, err)
	}
	return true, nil
}

// uncordon uncordons a node, unless it was deleted.
func uncordon(ctx context.Context, client kubernetes.Interface, name string) error {
	p := annotation(cordonAnnotation, nil)
	p.Spec.Unschedulable = new(false)
	if err := p.apply(ctx, client, name); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("uncordon node %s: %w", name, err)
	}
	return nil
}

// uncordonAbandoned uncordons the nodes that another Upgrade than the active one has cordoned. That
// one was cancelled, or has failed.
func uncordonAbandoned(ctx context.Context, client kubernetes.Interface, cached []*corev1.Node, active types.UID) error {
	abandoned := func(n *corev1.Node) bool {
		owner := n.Annotations[cordonAnnotation]
		return owner != "" && owner != string(active)
	}
	for _, n := range cached {
		if !abandoned(n) {
			continue
		}
		current, err := client.CoreV1().Nodes().Get(ctx, n.Name, metav1.GetOptions{})
		if err == nil && abandoned(current) {
			err = uncordon(ctx, client, n.Name)
		}
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("release node %s from an earlier upgrade: %w", n.Name, err)
		}
	}
	return nil
}
