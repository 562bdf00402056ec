package judge

import (
	"context"
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// resolver is a cluster DNS that counts how often it is probed.
type resolver struct {
	fault    string
	probeErr error
	probed   int
}

func (r *resolver) probes() []*probe {
	probe0 := func(context.Context, observe.Evidence, objects.Client) (func(*observe.Evidence), error) {
		r.probed++
		dns := observe.DNS{Server: "10.43.0.10", Err: r.fault}
		return func(e *observe.Evidence) { e.DNS = dns }, r.probeErr
	}
	return []*probe{{observe: probe0, maxAge: probeAge, isBad: func(e observe.Evidence) bool { return e.DNS.Err != "" }}}
}

func TestOnlyGoodResultsOfProbesAreUsedAgain(t *testing.T) {
	t.Parallel()
	r := &resolver{}
	list := r.probes()
	start := time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
	for _, step := range []struct {
		after       time.Duration
		fault, seen string
		probed      int
	}{
		{0, "", "", 1},
		{4 * time.Minute, "timeout", "", 1},
		{5 * time.Minute, "timeout", "timeout", 2},
		{5*time.Minute + time.Second, "refused", "refused", 3},
		{5*time.Minute + 2*time.Second, "", "", 4},
		{9 * time.Minute, "", "", 4},
	} {
		r.fault = step.fault
		e := withProbes(t.Context(), observe.Evidence{Now: start.Add(step.after)}, objects.Client{}, list)
		if e.DNS.Server == "" || e.DNS.Err != step.seen || r.probed != step.probed {
			t.Errorf("after %s: got %+v from %d probes, want %q from %d", step.after, e.DNS, r.probed, step.seen, step.probed)
		}
	}
}

func TestKeysAreReadAgainForANewReference(t *testing.T) {
	t.Parallel()
	secret := &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "login"}}
	pod := corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{EnvFrom: []corev1.EnvFromSource{{SecretRef: secret}}}}}}
	e := observe.Evidence{Cluster: objects.Cluster{Pods: []corev1.Pod{pod}}}
	if !lacksKeys(e) {
		t.Error("a result from before the pod is used again")
	}
	e.Cluster.Keys = map[objects.Name]objects.Keys{{Kind: objects.Secret, Name: "login"}: {Exists: true}}
	if lacksKeys(e) {
		t.Error("a Secret that exists is read in each pass")
	}
}

func TestProbeThatDoesNotFinishProvesNothing(t *testing.T) {
	t.Parallel()
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for name, c := range map[string]struct {
		ctx context.Context
		err error
	}{"canceled": {canceled, nil}, "failed": {t.Context(), errors.New("cannot list services")}} {
		r := &resolver{fault: "timeout", probeErr: c.err}
		e := withProbes(c.ctx, observe.Evidence{Server: true}, objects.Client{}, r.probes())
		s := Survey(e)
		if e.DNS.Err != "" || s.Covers(issue.ClusterProblem) || !s.Has(issue.CheckFailed) {
			t.Errorf("%s: got the error %q, and %+v", name, e.DNS.Err, s)
		}
	}
}
