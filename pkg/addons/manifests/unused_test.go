package manifests

import (
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/apis"
)

func TestOnlyTheObjectOfTheManifestIsDeleted(t *testing.T) {
	t.Parallel()
	applied := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	later := applied.Add(time.Hour)
	for name, c := range map[string]struct {
		managers []string
		created  time.Time
		state    apis.AddonState
		deleted  bool
	}{
		"applied":                       {[]string{"kubectl-edit", fieldManager}, applied, apis.AddonFailed, true},
		"created again by kelp":         {[]string{fieldManager}, later, apis.AddonApplied, true},
		"without fields":                {nil, later, apis.AddonApplied, true},
		"all fields were edited":        {[]string{"kubectl-edit"}, applied, apis.AddonApplied, true},
		"without fields, applied twice": {[]string{"before-first-apply"}, applied, apis.AddonOrphaned, true},
		"created again by a user":       {[]string{"helm"}, later, apis.AddonApplied, false},
		"kelp has failed to apply it":   {[]string{"helm"}, applied.Add(-time.Hour), apis.AddonFailed, false},
	} {
		o := stubOf(Ref{Version: "v1", Kind: "PersistentVolumeClaim", Namespace: "shop", Name: "data"})
		o.SetUID("checked")
		o.SetCreationTimestamp(metav1.NewTime(c.created))
		for _, manager := range c.managers {
			o.SetManagedFields(append(o.GetManagedFields(), metav1.ManagedFieldsEntry{Manager: manager}))
		}
		api, deleted := fake.NewSimpleDynamicClient(runtime.NewScheme(), o), false
		api.PrependReactor("delete", "*", func(a clienttesting.Action) (bool, runtime.Object, error) {
			deleted = true
			if p := a.(clienttesting.DeleteAction).GetDeleteOptions().Preconditions; p == nil || *p.UID != "checked" {
				t.Errorf("%s: the preconditions are %v", name, p)
			}
			return true, nil, nil
		})
		claims := api.Resource(corev1.SchemeGroupVersion.WithResource("persistentvolumeclaims")).Namespace("shop")
		err := deleteOwn(t.Context(), claims, "data", Addon{State: c.state, Applied: applied})
		if deleted != c.deleted || errors.Is(err, errForeign) == c.deleted {
			t.Errorf("%s: deleted: %t, %v", name, deleted, err)
		}
	}
}
