package cluster

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// failureAnnotation is the annotation of a Node with the error of its upgrade.
const failureAnnotation = "kelp.io/upgrade-failed"

// failure is the content of the annotation.
type failure struct {
	Upgrade types.UID `json:"upgrade"` // the UID of the Upgrade
	Message string    `json:"message"`
}

// failureOf returns the error that a node reports for an Upgrade, empty if there is none.
func failureOf(n *corev1.Node, of types.UID) string {
	var r failure
	if json.Unmarshal([]byte(n.Annotations[failureAnnotation]), &r) != nil || r.Upgrade != of {
		return "" // invalid, or of another Upgrade
	}
	return r.Message
}

// reportFailure sets the annotation.
func reportFailure(ctx context.Context, client kubernetes.Interface, node string, r failure) error {
	const limit = 1000 // it is shown in a table
	r.Message = printable.Shorten(r.Message, limit)
	text, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode upgrade failure: %w", err)
	}
	if err := annotation(failureAnnotation, new(string(text))).apply(ctx, client, node); err != nil {
		return fmt.Errorf("annotate node %s with upgrade failure: %w", node, err)
	}
	return nil
}
