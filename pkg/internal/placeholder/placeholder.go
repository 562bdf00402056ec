package placeholder

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/util/retry"

	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
)

// The field managers that install placeholders.
const (
	TraefikManager    = "kelp-ingress"
	GatewayAPIManager = "kelp-gateway-api"
)

const (
	onlyGroup = `{"f:spec":{"f:group":{}}}`
	// oldAnnotation marks placeholders up to format 3. It outlasts their replacement.
	oldAnnotation = "kelp.io/placeholder"
)

// Resource is the resource of CustomResourceDefinitions.
var Resource = apiextensionsv1.SchemeGroupVersion.WithResource("customresourcedefinitions")

// Is reports whether kelp has installed a definition as a placeholder, and no client has replaced it.
func Is(definition metav1.Object) bool {
	owners := fieldowner.Of(definition, "f:spec")
	return len(owners) == 1 && installs(owners[0])
}

func installs(manager string) bool { return manager == TraefikManager || manager == GatewayAPIManager }

// Conflicts reports whether kelp owns fields of a definition that can differ in the real one.
func Conflicts(definition metav1.Object) bool {
	return slices.ContainsFunc(definition.GetManagedFields(), conflicts)
}

func conflicts(e metav1.ManagedFieldsEntry) bool {
	return installs(e.Manager) && e.FieldsV1 != nil && string(e.FieldsV1.GetRawBytes()) != onlyGroup
}

// Yield gives up the ownership of those fields. It does not change the spec.
func Yield(ctx context.Context, client dynamic.Interface, name string) error {
	definitions := client.Resource(Resource)
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() error { // a new definition gets its status
		live, err := definitions.Get(ctx, name, metav1.GetOptions{})
		if err != nil || !Conflicts(live) {
			return err
		}
		entries := live.GetManagedFields()
		for i := range entries {
			if conflicts(entries[i]) {
				entries[i].FieldsV1 = metav1.NewFieldsV1(onlyGroup)
			}
		}
		patch, err := json.Marshal(map[string]any{"metadata": map[string]any{
			"resourceVersion": live.GetResourceVersion(), "managedFields": entries, "annotations": map[string]any{oldAnnotation: nil},
		}})
		if err == nil {
			_, err = definitions.Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{})
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("release the fields of CustomResourceDefinition %s: %w", name, err)
	}
	return nil
}
