package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/apis"
)

// runningAnnotation is the annotation of an Upgrade with the names of the nodes that upgrade or
// restart now. So the other nodes need not read the status after each change: it lists all nodes.
const runningAnnotation = "kelp.io/running-nodes"

// runningNodes returns the content of the annotation.
func runningNodes(s apis.UpgradeStatus) string {
	var names []string
	for _, n := range s.Nodes {
		if n.State == apis.Running || n.State == apis.Restarting || n.State == apis.TakingBack {
			names = append(names, n.Name)
		}
	}
	return strings.Join(names, " ")
}

// isNotified reports whether a node must read an Upgrade. A new one has no annotation yet, and concerns all.
func isNotified(o *metav1.PartialObjectMetadata, node string) bool {
	names, set := o.Annotations[runningAnnotation]
	return !set || slices.Contains(strings.Fields(names), node)
}

// checkInterval is how often a node reads an active Upgrade without a notification. All nodes together read
// 20 times a second.
func checkInterval(nodes int) time.Duration {
	return min(max(time.Duration(nodes)*time.Second/20, 30*time.Second), idleInterval)
}

// notifyNodes updates the annotation according to the status.
func notifyNodes(ctx context.Context, c clients, u *apis.Upgrade) error {
	names := runningNodes(u.Status)
	if have, set := u.Annotations[runningAnnotation]; set && have == names {
		return nil
	}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"annotations": map[string]string{runningAnnotation: names}}})
	if err != nil {
		return fmt.Errorf("encode annotation: %w", err)
	}
	o, err := c.Metadata.Resource(apis.Upgrades).Patch(ctx, u.Name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: "kelp"})
	if apierrors.IsNotFound(err) {
		return errChanged
	}
	if err != nil {
		return fmt.Errorf("annotate upgrade %s: %w", u.Name, err)
	}
	u.Annotations, u.ResourceVersion = o.Annotations, o.ResourceVersion
	return nil
}
