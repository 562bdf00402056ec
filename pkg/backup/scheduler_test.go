package backup

import (
	"context"
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/config"
)

// A failed scheduled snapshot creates an event, makes the component not ready and is counted, until
// the next one succeeds.
func TestFailedSnapshotIsReportedUntilNextSuccess(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.Node.Name, cfg.Snapshots.Dir = "one", t.TempDir()
	s, c := NewScheduler(cfg, "", ""), fakeCluster("one", "gone")
	kube := fake.NewClientset()
	kube.PrependReactor("create", "events", func(a clienttesting.Action) (bool, runtime.Object, error) {
		e := a.(clienttesting.CreateAction).GetObject().(*corev1.Event)
		e.Name = strings.ToLower(e.Reason) // the fake generates no names
		return false, nil, nil
	})
	c.kube = kube
	for _, failure := range []error{errors.New("no space left on device"), nil} {
		s.save = func(_ context.Context, from Source, r Request) (Entry, error) {
			if r.Reason != Scheduled || r.Name != cfg.Snapshots.Name || from.Dir != s.dir || r.Pinned {
				t.Errorf("request: %+v", r)
			}
			return entry("kelp-one-1", Scheduled, "one", 0), failure
		}
		if err := s.saveScheduled(t.Context(), c); !errors.Is(err, failure) {
			t.Errorf("got %v, want %v", err, failure)
		}
		if err := s.Ready(t.Context()); !errors.Is(err, failure) {
			t.Errorf("ready: %v, want %v", err, failure)
		}
		if got := s.Counts(); got.Failed != 1 || got.Failing != (failure != nil) {
			t.Errorf("counts: %+v", got)
		}
	}
	events, err := c.kube.CoreV1().Events("").List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	reported := map[string]corev1.Event{}
	for _, e := range events.Items {
		reported[e.Reason] = e
	}
	if e := reported["SnapshotFailed"]; e.Type != corev1.EventTypeWarning || !strings.Contains(e.Message, "no space left") || e.InvolvedObject.Name != "one" {
		t.Errorf("event of the failure: %+v", e)
	}
	if e := reported["SnapshotSaved"]; e.Type != corev1.EventTypeNormal {
		t.Errorf("event of the success: %+v", e)
	}
}
