package doctor

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

func TestCauseStandsWithTheFailureThatItExplains(t *testing.T) {
	t.Parallel()
	crash := func(a application, reason string) {
		a.crash(0)
		a.pod(0).Status.Phase = corev1.PodRunning
		a.pod(0).Status.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ExitCode: 1, Reason: reason}
	}
	for name, c := range map[string]struct {
		host          string
		change        func(application)
		cause, detail string
	}{
		"localhost": {"localhost", func(a application) { a.answer(allFail) }, "DB_HOST is localhost", "status 500"},
		"localhost with a second container": {"localhost", func(a application) {
			crash(a, "Error")
			a.pod(0).Spec.Containers = append(a.pod(0).Spec.Containers, corev1.Container{Name: "db"})
		}, "status 1", ""},
		"its own Service":    {"web", func(a application) { crash(a, "Error") }, "status 1", ""},
		"a cause of its own": {"localhost", func(a application) { crash(a, "OOMKilled") }, "OOMKilled", ""},
		"wrong selector": {"db", func(a application) {
			crash(a, "Error")
			addApplication(a.e, "db", 1)
			a.e.Cluster.Websites = a.e.Cluster.Websites[:1]
			a.e.Cluster.Services[1].Spec.Selector = map[string]string{"app": "database"}
		}, "app=database matches no pod", "status 1"},
	} {
		e := healthy()
		a := addApplication(&e, "web", 1)
		a.pod(0).Spec.Containers[0].Env = []corev1.EnvVar{{Name: "DB_HOST", Value: c.host}}
		c.change(a)
		r := Diagnose(e)
		explained := slices.ContainsFunc(r.Findings, func(f issue.Issue) bool {
			return f.Level == issue.Problem && strings.Contains(f.Cause, c.cause) && strings.Contains(strings.Join(f.Details, " "), c.detail)
		})
		if !explained || r.Count(issue.Warning) > 0 {
			t.Errorf("%s: want one problem with the cause %q, and no warning beside it:\n%s", name, c.cause, printed(t, r))
		}
	}
}

func TestFailingPodIsComparedWithTheAddressesInItsConfigMap(t *testing.T) {
	t.Parallel()
	const want = "in ConfigMap site, DB_HOST is mysql, but the namespace shop has no Service mysql"
	for _, fails := range []bool{true, false} {
		e := healthy()
		a := addCompared(t, &e, 1, "envFrom: [{configMapRef: {name: site}}]")
		address, _ := objects.AddressIn("DB_HOST", map[string]string{"DB_HOST": "mysql"})
		e.Cluster.History.Settings = map[objects.Name]objects.Setting{
			{Kind: objects.ConfigMap, Namespace: "shop", Name: "site"}: {Addresses: map[string][]objects.Address{"DB_HOST": {address}}},
		}
		if fails {
			a.answer(allFail)
		}
		r := Diagnose(e)
		if slices.ContainsFunc(r.Findings, func(f issue.Issue) bool { return f.Level == issue.Note && f.Cause == want }) != fails {
			t.Errorf("want the note only for a pod that fails (%t):\n%s", fails, printed(t, r))
		}
	}
}
