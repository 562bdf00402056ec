package workloads

import (
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// combinedEvents begins the message of an event that stands for many events with different messages.
const combinedEvents = "(combined from similar events): "

// missingProgram and unusableProgram match how runc, and then how crun, report a program that they cannot run.
var (
	missingProgram  = regexp.MustCompile(`\bexec: ".*": .*(executable file not found|no such file or directory)|` + "\\bexecutable file `(?s:.*)` not found")
	unusableProgram = regexp.MustCompile(`\bexec: ".*": .*(permission denied|is a directory)|` +
		"\\bthe path `.*` (is not a regular file|exists but it is not executable)|" +
		"\\b(exec failed:|cannot) open (executable|`.*`): (Permission denied|Operation not permitted)")
)

// NotExecutable is the result of ExecFault for a file that exists.
const NotExecutable = "is not executable"

// ProbeFailures is what the recent events say about one probe of a container.
type ProbeFailures struct {
	Count int
	// GoesOn is set if the probe has failed several times, and has not been silent for long.
	GoesOn bool
	// Refused is set if its last connection was refused.
	Refused bool
	// ExecFault is the result of ExecFault for its last failure.
	ExecFault string
}

// FailuresOfProbes returns the failures of the probes of a container by their kind: Startup, Liveness or
// Readiness.
func FailuresOfProbes(e observe.Evidence, p *corev1.Pod, container string) map[string]ProbeFailures {
	found := map[string]ProbeFailures{}
	counted := map[string]series{}
	for i := range e.Cluster.Events {
		v := &e.Cluster.Events[i]
		kind := probeKind(v)
		if kind == "" || !observe.IsAbout(v, p) || !inOwnNamespace(v) || e.Now.Sub(observe.EventTime(v)) > maxEventAge {
			continue
		}
		if !strings.HasSuffix(v.InvolvedObject.FieldPath, "{"+container+"}") {
			continue
		}
		all := counted[kind].plus(seriesOf(v))
		counted[kind] = all
		found[kind] = ProbeFailures{
			Count:     all.count,
			GoesOn:    all.goesOn(e.Now),
			Refused:   strings.Contains(all.message, "connect: connection refused"),
			ExecFault: probeExecFault(all.message),
		}
	}
	return found
}

// probeKind returns the kind of the probe whose failure an event reports, or "".
func probeKind(v *corev1.Event) string {
	if v.Reason != "Unhealthy" {
		return ""
	}
	kind, _, _ := strings.Cut(strings.TrimPrefix(v.Message, combinedEvents), " ")
	return kind
}

// probeExecFault ignores the output of a probe that has run, and has failed.
func probeExecFault(message string) string {
	_, rest, _ := strings.Cut(strings.TrimPrefix(message, combinedEvents), " ")
	if !strings.HasPrefix(rest, "probe errored") {
		return ""
	}
	return ExecFault(rest)
}

// ExecFault says what is wrong with a program that the runtime could not run, or returns "" for other
// errors. It does not quote the error, which repeats a part of the command.
func ExecFault(message string) string {
	switch {
	case unusableProgram.MatchString(message):
		return NotExecutable
	case missingProgram.MatchString(message):
		return "does not exist in the container"
	}
	return ""
}

// ProgramName returns the first item of a command without the arguments that it contains by mistake. These can
// be passwords.
func ProgramName(item string) string {
	if end := strings.IndexAny(item, " \t\r\n=,;"); end >= 0 {
		return item[:end]
	}
	return item
}
