package workloads

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// describeProbes returns what the startup probe of a container does, and its liveness or readiness probe.
func describeProbes(p *corev1.Pod, container, kind string) (lines []string) {
	all := slices.Concat(p.Spec.InitContainers, p.Spec.Containers)
	i := slices.IndexFunc(all, func(c corev1.Container) bool { return c.Name == container })
	if i < 0 {
		return nil
	}
	probe := all[i].ReadinessProbe
	if kind == "liveness" {
		probe = all[i].LivenessProbe
	}
	if startup := all[i].StartupProbe; startup != nil {
		lines = append(lines, "startup probe: "+describeProbe(startup))
	}
	if probe != nil {
		lines = append(lines, kind+" probe: "+describeProbe(probe))
	}
	return lines
}

// describeProbe omits arguments, headers and queries, which can have passwords.
func describeProbe(p *corev1.Probe) string {
	action := "an unknown action"
	switch {
	case p.HTTPGet != nil:
		path, _, _ := strings.Cut(p.HTTPGet.Path, "?")
		action = fmt.Sprintf("GET %s with %s on port %s", path, p.HTTPGet.Scheme, p.HTTPGet.Port.String())
	case p.TCPSocket != nil:
		action = "a connection to port " + p.TCPSocket.Port.String()
	case p.GRPC != nil:
		action = fmt.Sprintf("gRPC on port %d", p.GRPC.Port)
	case p.Exec != nil && len(p.Exec.Command) > 0:
		action = "the program " + ProgramName(p.Exec.Command[0])
	}
	return fmt.Sprintf("%s, after %ds and every %ds, with a timeout of %ds; it may fail %d times",
		action, p.InitialDelaySeconds, p.PeriodSeconds, p.TimeoutSeconds, p.FailureThreshold)
}
