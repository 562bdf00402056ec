package containers

import (
	"cmp"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// The kinds of probes, as events name them.
const (
	startup   = "Startup"
	liveness  = "Liveness"
	readiness = "Readiness"
)

// probe is a probe of a container with its recent failures.
type probe struct {
	*corev1.Probe
	kind     string
	failures workloads.ProbeFailures
}

// field returns the name of the probe in a manifest.
func (p probe) field() string { return strings.ToLower(p.kind) + "Probe" }

// port returns the port of the pod to which the probe connects.
func (p probe) port() (_ intstr.IntOrString, connects bool) {
	switch {
	case p.HTTPGet != nil:
		return p.HTTPGet.Port, p.HTTPGet.Host == ""
	case p.TCPSocket != nil:
		return p.TCPSocket.Port, p.TCPSocket.Host == ""
	case p.GRPC != nil:
		return intstr.FromInt32(p.GRPC.Port), true
	}
	return intstr.IntOrString{}, false
}

// patience returns the shortest run that the probe can end.
func (p probe) patience() time.Duration {
	return time.Duration(p.InitialDelaySeconds+(p.FailureThreshold-1)*p.PeriodSeconds) * time.Second
}

func (c container) compareProbes() (list []difference) {
	all := []probe{{Probe: c.spec.StartupProbe, kind: startup}, {Probe: c.spec.LivenessProbe, kind: liveness}, {Probe: c.spec.ReadinessProbe, kind: readiness}}
	var failures map[string]workloads.ProbeFailures
	for _, p := range all {
		if p.Probe == nil {
			continue
		}
		if failures == nil {
			failures = workloads.FailuresOfProbes(c.Evidence, c.pod, c.spec.Name)
		}
		p.failures = failures[p.kind]
		if d := c.compareProbe(p); d.fault != "" {
			d.topic = p.field()
			d.fault = fmt.Sprintf("the %s of container %s %s", p.field(), c.spec.Name, d.fault)
			list = append(list, d)
		}
	}
	return list
}

func (c container) compareProbe(p probe) difference {
	port, connects := p.port()
	number := cmp.Or(observe.PortNumber(port, corev1.ProtocolTCP, *c.spec), observe.PortNumber(port, corev1.ProtocolUDP, *c.spec))
	switch {
	case p.Exec != nil && len(p.Exec.Command) > 0 && p.failures.ExecFault != "" && p.failures.GoesOn:
		fault, advice := describeProgram(p.Exec.Command[0], p.failures.ExecFault)
		return c.neverRuns(p, "runs "+fault, advice)
	case !connects:
		return difference{}
	case number == 0:
		return c.neverRuns(p, fmt.Sprintf("uses the port %s, but the container has no port with this name", port.StrVal), "use the number of the port in the probe")
	case p.failures.Refused:
		return c.compareProbedPort(p, number)
	}
	return difference{}
}

// neverRuns returns the difference for a probe that the kubelet cannot run. It then ignores the result, so
// the probe restarts nothing, and never lets the container become ready.
func (c container) neverRuns(p probe, fault, advice string) difference {
	d := difference{fault: fault, headline: "has a probe that never runs", advice: []string{advice}}
	if c.holdsBack(p) {
		d.relevance = proven
	}
	return d
}

// compareProbedPort explains a probe whose connections are refused.
func (c container) compareProbedPort(p probe, port int32) difference {
	target := observe.Target{Pod: c.pod, Port: port, Protocol: corev1.ProtocolTCP}
	if ip, err := netip.ParseAddr(c.pod.Status.PodIP); err == nil {
		target.Families = []corev1.IPFamily{observe.FamilyOf(ip)}
	}
	state := c.ComparePort(target)
	hasEffect := c.holdsBack(p) || c.wasStoppedBy(p)
	isSeen := state.Refuses && c.status.State.Running != nil
	uses := fmt.Sprintf("uses port %d, but the ", port)
	declared := c.otherDeclaredPorts(port)
	switch {
	case !hasEffect:
		return difference{}
	case isSeen && state.IsMisbound():
		fault := fmt.Sprintf("uses port %d, and the pod %s", port, state.Fault("the kubelet"))
		return difference{fault: fault, relevance: proven, advice: []string{state.Rebind()}}
	case isSeen && len(state.Open) > 0 && !c.pod.Spec.HostNetwork:
		// The open ports may be those of another container, while this container cannot open its port.
		isOwn := c.countContainers() == 1
		advice := "use the port of the application in the probe, or find out why the application does not open that port"
		return difference{fault: uses + "pod " + state.Fault("the kubelet"), relevance: provenIf(isOwn), advice: []string{advice}}
	case len(declared) > 0 && !state.Accepts:
		return difference{fault: uses + "container declares only " + issue.FirstNames(declared), relevance: possible}
	case c.wasStoppedBy(p):
		advice := "if the application is slow to start, give it more time with a startupProbe; otherwise check its port, and that it listens on all addresses"
		return difference{fault: fmt.Sprintf("was refused on port %d until the container ended", port), relevance: possible, advice: []string{advice}}
	case isSeen:
		return difference{fault: uses + "pod " + state.Fault("the kubelet"), relevance: possible}
	}
	return difference{}
}

// holdsBack reports whether a running container has been waiting for a probe for long.
func (c container) holdsBack(p probe) bool {
	running := c.status.State.Running
	if running == nil || c.status.Ready || c.Now.Sub(running.StartedAt.Time) < observe.ReadyDelay {
		return false
	}
	hasStarted := c.spec.StartupProbe == nil || c.status.Started != nil && *c.status.Started
	return p.kind == readiness && hasStarted || p.kind == startup && !hasStarted
}

// wasStoppedBy reports whether the last run has ended as it does after a failed probe: late enough, and
// like a program that gets SIGTERM or SIGKILL.
func (c container) wasStoppedBy(p probe) bool {
	const byTerm, byKill = 143, 137
	end := c.lastEnd()
	if p.kind == readiness || end == nil || c.lackedMemory() || p.failures.Count < int(p.FailureThreshold) {
		return false
	}
	bySignal := end.ExitCode == 0 || end.ExitCode == byTerm || end.ExitCode == byKill
	return bySignal && end.FinishedAt.Sub(end.StartedAt.Time) >= p.patience()-time.Second // the times have whole seconds
}

// otherDeclaredPorts returns the ports of the container, unless a port is among them.
func (c container) otherDeclaredPorts(port int32) (list []string) {
	for _, declared := range c.spec.Ports {
		if declared.ContainerPort == port {
			return nil
		}
		list = append(list, strconv.Itoa(int(declared.ContainerPort)))
	}
	return list
}

// countContainers returns how many containers share the sockets of the pod.
func (c container) countContainers() int {
	count := len(c.pod.Spec.Containers)
	for _, sidecar := range c.pod.Spec.InitContainers {
		if sidecar.RestartPolicy != nil {
			count++
		}
	}
	return count
}
