package save

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
	"github.com/kelp-project/kelp/pkg/pki"
)

func TestDefaultBackupsBeginWhenAllNodesAreUpgraded(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		format int
		ready  corev1.ConditionStatus
		change func(*config.Config)
		want   bool
	}{
		"upgraded node":           {8, corev1.ConditionTrue, func(*config.Config) {}, true},
		"older node":              {7, corev1.ConditionTrue, func(*config.Config) {}, false},
		"older node that is down": {7, corev1.ConditionUnknown, func(*config.Config) {}, true},
		"explicitly true":         {7, corev1.ConditionTrue, func(cfg *config.Config) { cfg.Repeated.Volumes = true }, true},
		"explicitly false":        {8, corev1.ConditionTrue, func(cfg *config.Config) { cfg.Snapshots.Volumes = false }, false},
	} {
		node := &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: c.ready}}}}
		node.Name = "agent"
		node.Annotations = map[string]string{restartreport.Annotation: fmt.Sprintf(`{"line": "Kubernetes 1.37, format %d"}`, c.format)}
		cfg := machine(t)
		c.change(&cfg)
		if got := scheduledVolumes(t.Context(), SourceOf(cfg), fake.NewClientset(node)); got != c.want {
			t.Errorf("%s: the snapshot includes volumes: %t", name, got)
		}
	}
}

func TestSnapshotAfterRotationHasNoVolumesAndIsRetried(t *testing.T) {
	t.Parallel()
	cfg := machine(t)
	cfg.S3.Bucket = "b"
	s, c := NewScheduler(cfg, "", ""), fakeCluster("one", "gone")
	c.kube = fake.NewClientset()
	now, attempts := noon, 0
	s.now = func() time.Time { return now }
	s.save = func(_ context.Context, _ Source, r Request) (store.Entry, error) {
		if r.Volumes {
			t.Error("the snapshot waits for volumes")
		}
		if attempts++; attempts == 1 {
			return store.Entry{}, errors.New("no space left on device")
		}
		return entry("kelp-one-1", store.Scheduled, "one", 0), nil
	}
	var keys rotations
	var due time.Time
	for i, step := range []struct {
		token    string
		pause    time.Duration
		attempts int
	}{{"old", 0, 0}, {"new", time.Second, 1}, {"new", time.Second, 1}, {"new", time.Hour, 2}, {"new", time.Hour, 2}} {
		writeFiles(t, map[string]string{cfg.Paths().TokenFile: step.token, pki.SealingFile(cfg.Paths()): "key"})
		now = now.Add(step.pause)
		if due = s.saveAfterRotation(t.Context(), c, &keys, due); attempts != step.attempts {
			t.Errorf("step %d: %d attempts, want %d", i, attempts, step.attempts)
		}
	}
}
