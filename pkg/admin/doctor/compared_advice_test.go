package doctor

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/node/podfiles"
)

// runOutdatedIn gives the first pod an old variable, and a controller with the name web.
func (a compared) runOutdatedIn(kind, spec string) {
	a.sees(podfiles.Container{Outdated: []podfiles.Outdated{{Variable: "A", Kind: "ConfigMap", Source: "site"}}})
	a.pod(0).OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: "web", Controller: new(true)}}
	list := "[{metadata: {namespace: shop, name: web}, spec: " + spec + "}]"
	if kind == "DaemonSet" {
		a.e.Cluster.DaemonSets = decoded[[]appsv1.DaemonSet](a.t, list)
	} else {
		a.e.Cluster.StatefulSets = decoded[[]appsv1.StatefulSet](a.t, list)
	}
}

func TestAdviceAboutAContainerFitsItsWorkload(t *testing.T) {
	t.Parallel()
	const onDelete = "{updateStrategy: {type: OnDelete}}"
	writes := func(inImage bool) func(compared) {
		return func(a compared) {
			written := []podfiles.Written{{Path: "/app", Bytes: 1, InImage: inImage}}
			a.sees(podfiles.Container{Mounts: map[string]podfiles.Mount{"/data": {Empty: true}}, Written: written})
		}
	}
	for name, c := range map[string]struct {
		change func(compared)
		want   string
	}{
		"data in a directory of its own": {writes(false), "then mount the claim at /app"},
		"data beside the program":        {writes(true), "a mount at /app would hide files of the image"},
		"a StatefulSet":                  {func(a compared) { a.runOutdatedIn("StatefulSet", "{}") }, "rollout restart statefulset/web"},
		"a StatefulSet that is blocked":  {func(a compared) { a.runOutdatedIn("StatefulSet", "{}"); a.becomeUnready() }, "delete the pod"},
		"a StatefulSet with OnDelete":    {func(a compared) { a.runOutdatedIn("StatefulSet", onDelete) }, "delete the pod"},
		"a DaemonSet with OnDelete":      {func(a compared) { a.runOutdatedIn("DaemonSet", onDelete) }, "delete the pod"},
	} {
		e := healthy()
		c.change(addCompared(t, &e, 1, "volumeMounts: [{name: data, mountPath: /data}]"))
		if got := fmt.Sprint(Diagnose(e).Findings); !strings.Contains(got, c.want) {
			t.Errorf("%s: want %q, got:\n%s", name, c.want, printed(t, Diagnose(e)))
		}
	}
}

func TestArgumentsInTheNameOfAProgramAreNotShown(t *testing.T) {
	t.Parallel()
	for _, item := range []string{"check -a hunter2", "check\n-a\nhunter2", "check,-a,hunter2", "PASSWORD=hunter2 check"} {
		message := fmt.Sprintf("OCI runtime exec failed: exec: %q: executable file not found in $PATH", item)
		for container, fail := range map[string]func(compared){
			"command: [%q]": func(a compared) {
				a.keepEnding(0, corev1.ContainerStateTerminated{Reason: "StartError", ExitCode: 128, Message: message})
			},
			"readinessProbe: {exec: {command: [%q]}}": func(a compared) {
				a.becomeUnready()
				a.failProbe("Readiness probe errored: " + message)
			},
			"livenessProbe: {exec: {command: [%q]}}": func(a compared) {
				a.keepEnding(0, corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 1})
				a.failProbe("Liveness probe errored: " + message)
			},
		} {
			e := healthy()
			fail(addCompared(t, &e, 1, fmt.Sprintf(container, item)))
			if got := fmt.Sprint(Diagnose(e).Findings, judge.Of(e).Verdicts); strings.Contains(got, "hunter2") {
				t.Errorf("%s with %q shows the password:\n%s", container, item, got)
			}
		}
	}
}

func TestArgumentsOfASlowProbeAreNotShown(t *testing.T) {
	t.Parallel()
	for _, isReady := range []bool{true, false} {
		e := healthy()
		a := addCompared(t, &e, 1, "readinessProbe: {exec: {command: [check, -phunter2]}}")
		if !isReady {
			a.becomeUnready()
		}
		a.failProbe(`Readiness probe failed: command timed out: "check -phunter2" timed out after 1s`)
		e.Cluster.Events[len(e.Cluster.Events)-1].Type = corev1.EventTypeWarning
		if got := printed(t, Diagnose(e)); strings.Contains(got, "hunter2") || !strings.Contains(got, "timed out after 1s") {
			t.Errorf("want the timeout without the password, got:\n%s", got)
		}
	}
}
