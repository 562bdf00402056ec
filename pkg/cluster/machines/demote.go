package machines

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/node/labels"
)

// demotePatch removes the label and the finalizer of a server from a Node.
const demotePatch = `{"metadata":{"labels":{"` + labels.ControlPlane + `":null},"$deleteFromPrimitiveList/finalizers":["` + memberFinalizer + `"]}}`

// Demote implements voters.Nodes. The record is last, because the agent waits for it.
func (s *ServerNodes) Demote(ctx context.Context, name string) error {
	_, err := s.client.CoreV1().Nodes().Patch(ctx, name, types.StrategicMergePatchType, []byte(demotePatch), metav1.PatchOptions{FieldManager: "kelp"})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("remove the role of a server from node %s: %w", name, err)
	}
	return registry.Demote(ctx, s.documents, name)
}
