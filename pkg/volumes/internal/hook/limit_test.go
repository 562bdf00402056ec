package hook

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func probe(period, timeout, failures int32) *corev1.Probe {
	return &corev1.Probe{PeriodSeconds: period, TimeoutSeconds: timeout, FailureThreshold: failures, SuccessThreshold: 1}
}

// isRestarted plays the loop of the kubelet's probe worker for a freeze that begins at 0. The first tick is at phase.
func isRestarted(p *corev1.Probe, phase, freeze time.Duration) bool {
	period, timeout := time.Duration(p.PeriodSeconds)*time.Second, time.Duration(p.TimeoutSeconds)*time.Second
	start := phase
	for range p.FailureThreshold {
		end := start + timeout
		if end > freeze {
			return false
		}
		nextTick := phase + ((start-phase)/period+1)*period
		start = max(end, nextTick)
	}
	return true
}

func TestKubeletRestartsNoContainerWithinTolerance(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		p := probe(1+random.Int32N(20), 1+random.Int32N(20), 1+random.Int32N(6))
		limit := tolerance(p)
		if isRestarted(p, 0, limit) {
			t.Fatalf("%v does not tolerate %s", p, limit)
		}
		if !isRestarted(p, 0, limit+time.Duration(p.TimeoutSeconds)*time.Second) {
			t.Fatalf("%v tolerates much more than %s", p, limit)
		}
	}
}

func TestFreezeFitsProbesOfAllPods(t *testing.T) {
	t.Parallel()
	pod := func(freeze, timeout string, liveness *corev1.Probe) *corev1.Pod {
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: "db", Annotations: map[string]string{FreezeAnnotation: freeze, FreezeTimeoutAnnotation: timeout}},
			Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "main"}, {Name: "second", LivenessProbe: liveness}}},
		}
	}
	withSidecar := pod("", "", probe(10, 1, 3))
	withSidecar.Spec.InitContainers = []corev1.Container{{Name: "sidecar", LivenessProbe: probe(1, 1, 2)}}
	starting := func(started bool, since time.Duration) *corev1.Pod {
		p := pod("", "", nil)
		p.Spec.Containers[0].StartupProbe = probe(5, 1, 5)
		running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(time.Now().Add(-since))}}
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "main", Started: &started, State: running}}
		return p
	}
	type pods = []*corev1.Pod
	for name, c := range map[string]struct {
		pods pods
		long bool
		want time.Duration
	}{
		"no probe":                     {pods: pods{pod("", "", nil)}, want: 3 * time.Second},
		"a strict probe":               {pods: pods{pod("", "", probe(1, 1, 3))}, want: 2 * time.Second},
		"a single attempt":             {pods: pods{pod("", "", probe(10, 1, 1))}, want: 500 * time.Millisecond},
		"huge values":                  {pods: pods{pod("true", "", probe(math.MaxInt32, math.MaxInt32, math.MaxInt32))}, want: 30 * time.Second},
		"a sidecar":                    {pods: pods{withSidecar}, want: time.Second},
		"true without a timeout":       {pods: pods{pod("true", "", probe(10, 1, 3))}, want: 20 * time.Second},
		"an explicit timeout":          {pods: pods{pod("", "1m", probe(1, 1, 3))}, want: time.Minute},
		"the probe of another pod":     {pods: pods{pod("true", "1m", nil), pod("", "", probe(10, 1, 3))}, want: 20 * time.Second},
		"another pod that opts out":    {pods: pods{pod("true", "", nil), pod("false", "", probe(10, 1, 3))}, want: 20 * time.Second},
		"a long freeze":                {pods: pods{pod("", "", nil)}, long: true, want: 30 * time.Second},
		"a long freeze with a probe":   {pods: pods{pod("", "", probe(10, 1, 3))}, long: true, want: 20 * time.Second},
		"a long freeze with a timeout": {pods: pods{pod("", "2s", nil)}, long: true, want: 2 * time.Second},
		"a startup that has ended":     {pods: pods{starting(true, time.Hour)}, long: true, want: 30 * time.Second},
		"a startup without time left":  {pods: pods{starting(false, time.Minute)}, long: true, want: 500 * time.Millisecond},
	} {
		var plans []Plan
		for _, p := range c.pods {
			plan, err := PlanOf(p)
			if err != nil {
				t.Fatal(err)
			}
			plans = append(plans, plan)
		}
		if c.long {
			Lengthen(plans)
		}
		FitProbes(plans)
		if got := max(plans[0].Freeze, plans[0].Pause); got != c.want {
			t.Errorf("%s: the limit is %s, want %s", name, got, c.want)
		}
	}
}
