package cluster

import (
	"context"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/metadata/fake"
	clienttesting "k8s.io/client-go/testing"
)

func annotated(text string) *metav1.PartialObjectMetadata {
	return &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Name: "v2", Annotations: map[string]string{runningAnnotation: text}}}
}

// The status of an Upgrade lists all nodes, and changes several times for each of them. So a node
// reads it only when the change concerns it.
func TestNodesIgnoreUpgradesOfOthers(t *testing.T) {
	t.Parallel()
	if got := runningNodes(statusOf("s1=Done a1=Running a2=Draining a3=Running a4=")); got != "a1 a3" {
		t.Errorf("the annotation is %q", got)
	}
	events := watch.NewFakeWithChanSize(10, false)
	client := fake.NewSimpleMetadataClient(runtime.NewScheme())
	client.PrependWatchReactor("*", func(clienttesting.Action) (bool, watch.Interface, error) { return true, events, nil })
	for _, running := range []string{"s1", "a1 a2", "", "a1 a3", "a4"} {
		events.Modify(annotated(running))
	}
	read := 0
	waitForChange(t.Context(), client, "1", func(o *metav1.PartialObjectMetadata) bool {
		read++
		return isNotified(o, "a3")
	})
	if read != 4 {
		t.Errorf("a3 was notified by change %d, want 4", read)
	}
	if !isNotified(&metav1.PartialObjectMetadata{}, "a3") {
		t.Error("a new Upgrade is ignored")
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	waitForChange(ctx, client, "1", func(*metav1.PartialObjectMetadata) bool { return false })
}
