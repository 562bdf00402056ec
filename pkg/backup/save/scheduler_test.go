package save

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/robfig/cron/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/backup/store"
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
		s.save = func(_ context.Context, from Source, r Request) (store.Entry, error) {
			if r.Reason != store.Scheduled || r.Name != cfg.Snapshots.Name || from.Dir != s.source().Dir || r.Pinned {
				t.Errorf("request: %+v", r)
			}
			return entry("kelp-one-1", store.Scheduled, "one", 0), failure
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

// The first snapshot after a start is due at the next time of the schedule, or soon if one was
// missed.
func TestFirstDue(t *testing.T) {
	t.Parallel()
	schedule, err := cron.ParseStandard("0 */6 * * *")
	if err != nil {
		t.Fatal(err)
	}
	now := noon.Add(time.Hour) // the last time was at noon
	for name, c := range map[string]struct {
		existing []store.Entry
		from     time.Time
	}{
		"no snapshots":                           {nil, noon.Add(6 * time.Hour)},
		"none missed":                            {[]store.Entry{entry("a", store.Scheduled, "one", -time.Minute)}, noon.Add(6 * time.Hour)},
		"one missed":                             {[]store.Entry{entry("a", store.Scheduled, "one", 6*time.Hour)}, now},
		"one missed, with a newer on-demand one": {[]store.Entry{entry("a", store.Scheduled, "one", 6*time.Hour), entry("b", store.OnDemand, "one", 0)}, now},
		"one from the future":                    {[]store.Entry{entry("a", store.Scheduled, "one", -48*time.Hour)}, noon.Add(6 * time.Hour)},
	} {
		cfg := config.Default()
		cfg.Snapshots.Dir = t.TempDir()
		s := NewScheduler(cfg, "", "")
		s.now = func() time.Time { return now }
		for _, e := range c.existing {
			drop(t, s.source().Dir, e)
		}
		due := s.firstDue(schedule)
		if due.Before(c.from) || due.After(c.from.Add(time.Duration(cfg.Snapshots.Jitter))) {
			t.Errorf("%s: due at %s, want %s or up to the jitter later", name, due, c.from)
		}
	}
}
