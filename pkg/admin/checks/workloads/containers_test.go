package workloads

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

func TestOnlyInnermostErrorIsShown(t *testing.T) {
	t.Parallel()
	const cause = `exec: "--flag": executable file not found in $PATH`
	message := "failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: " +
		"unable to start container process: error during container init: " + cause + ": unknown"
	if got := innermost(message); got != cause {
		t.Errorf("got %s", got)
	}
}

func TestProbeIsShownWithoutItsArguments(t *testing.T) {
	t.Parallel()
	probe := &corev1.Probe{ProbeHandler: corev1.ProbeHandler{Exec: &corev1.ExecAction{Command: []string{"mariadb-admin", "-phunter2"}}}, TimeoutSeconds: 1}
	p := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", ReadinessProbe: probe}}}}
	got := strings.Join(describeProbes(p, "c", "readiness"), "\n")
	if !strings.HasPrefix(got, "readiness probe: the program mariadb-admin,") || !strings.Contains(got, "timeout of 1s") || strings.Contains(got, "hunter2") {
		t.Errorf("got %s", got)
	}
}

func TestLimitInThousandthsIsNotRounded(t *testing.T) {
	t.Parallel()
	resources := corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512m")}}
	p := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Resources: resources}}}}
	if got := milliMemory(p); !strings.Contains(got, "512m, which is 0.512 bytes") {
		t.Errorf("got %s", got)
	}
}
