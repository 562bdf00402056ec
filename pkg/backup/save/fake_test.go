package save

import (
	"encoding/json"
	"maps"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/apis"
)

// fakeCluster returns a client of a fake API with two objects: one for a snapshot that does not
// exist any more, and one of another server.
func fakeCluster(node, deleted string) *apiClient {
	object := func(name, node string) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "kelp.io/v1", "kind": "Snapshot",
			"metadata": map[string]any{"name": name, "labels": map[string]any{apis.SnapshotNodeLabel: node}},
		}}
	}
	kinds := map[schema.GroupVersionResource]string{apis.Snapshots: "SnapshotList"}
	client := fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), kinds, object(deleted, node), object("other", "two"))
	client.PrependReactor("patch", "snapshots", apply(client.Tracker()))
	return &apiClient{node: node, dynamic: client}
}

// apply implements server-side apply as far as needed, because the fake has none.
func apply(tracker testing.ObjectTracker) testing.ReactionFunc {
	return func(action testing.Action) (bool, runtime.Object, error) {
		patch := action.(testing.PatchAction)
		var o unstructured.Unstructured
		if err := json.Unmarshal(patch.GetPatch(), &o.Object); err != nil {
			return true, nil, err
		}
		existing, err := tracker.Get(apis.Snapshots, "", patch.GetName())
		if err != nil {
			return true, &o, tracker.Create(apis.Snapshots, &o, "")
		}
		merged := existing.(*unstructured.Unstructured).DeepCopy()
		maps.Copy(merged.Object, o.Object)
		return true, merged, tracker.Update(apis.Snapshots, merged, "")
	}
}
