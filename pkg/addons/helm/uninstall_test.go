package helm

import (
	"context"
	"os/exec"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic/fake"
	kubefake "k8s.io/client-go/kubernetes/fake"
	metadatafake "k8s.io/client-go/metadata/fake"

	"github.com/kelp-project/kelp/pkg/apis"
)

func TestReleaseOfAnotherHelmChartIsNotUninstalled(t *testing.T) {
	t.Parallel()
	chart := func(namespace, target string) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": apis.Helm.String(), "kind": "HelmChart", "spec": map[string]any{"targetNamespace": target},
			"metadata": map[string]any{"namespace": namespace, "name": web.Name, "finalizers": []any{finalizer}},
		}}
	}
	secret := &metav1.PartialObjectMetadata{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "release", Labels: map[string]string{
			"owner": "helm", "name": web.Name, "version": "1", "status": deployed, "kelp.io/inputs": "hash",
		}},
	}
	for target, want := range map[string]bool{"shop": false, "blog": true} {
		uninstalled := false
		c := New(Options{Command: func(ctx context.Context) (*exec.Cmd, error) {
			uninstalled = true
			return exec.CommandContext(ctx, "echo", "{}"), nil
		}})
		deleted := chart(web.Namespace, "shop")
		deleted.SetDeletionTimestamp(new(metav1.Now()))
		scheme := metadatafake.NewTestScheme()
		if err := metav1.AddMetaToScheme(scheme); err != nil {
			t.Fatal(err)
		}
		c.connection = &connection{
			kube: kubefake.NewClientset(), metadata: metadatafake.NewSimpleMetadataClient(scheme, secret),
			dynamic: fake.NewSimpleDynamicClient(runtime.NewScheme(), deleted, chart("kube-system", target)),
		}
		if _, err := c.reconcile(t.Context(), web); err != nil || uninstalled != want {
			t.Errorf("with another HelmChart for namespace %s: uninstalled: %t, %v", target, uninstalled, err)
		}
		now, err := c.dynamic.Resource(apis.HelmCharts).Namespace(web.Namespace).Get(t.Context(), web.Name, metav1.GetOptions{})
		if err != nil || len(now.GetFinalizers()) > 0 {
			t.Errorf("the deleted HelmChart is %v, %v", now, err)
		}
	}
}
