package workloads

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// checkWaiting reports why a container is not started.
func checkWaiting(e observe.Evidence, p *corev1.Pod, s corev1.ContainerStatus) (issue.Issue, string) {
	w := s.State.Waiting
	text := fmt.Sprintf("%s: container %s cannot start (%s)", observe.PodName(p), s.Name, w.Reason)
	switch w.Reason {
	case "ErrImagePull", "ImagePullBackOff":
		cause, next := pullCause(e, p, s)
		next = append(adviseImportedTags(e, s.Image), next...)
		return issue.NewProblem(issue.SubjectPods, fmt.Sprintf("%s: container %s cannot pull its image", observe.PodName(p), s.Name), cause, next...), cannotPullKind + s.Image
	case "ErrImageNeverPull":
		return issue.NewProblem(issue.SubjectPods, text, fmt.Sprintf("image %s is not on the node, and imagePullPolicy is Never", s.Image), importImage(e, p)), w.Reason
	case "InvalidImageName":
		return issue.NewProblem(issue.SubjectPods, text, fmt.Sprintf("%q is not a valid image name", s.Image), suggest.Describe("pod", p)), w.Reason
	case "CreateContainerConfigError", "CreateContainerError", "RunContainerError", "PostStartHookError", "ImageInspectError":
		f := issue.NewProblem(issue.SubjectPods, text, cmp.Or(startCause(p, s.Name, w.Message), w.Reason), suggest.Describe("pod", p))
		if w.Reason == "RunContainerError" { // as in the crash loop that follows
			f = f.WithLog(p, s, false)
		}
		return f, w.Reason
	case "CrashLoopBackOff":
		return checkCrash(e, p, s, s.LastTerminationState.Terminated)
	}
	return issue.Issue{}, ""
}

// checkCrash reports a container that crashed. A single crash is only a warning: it happens when
// something that the container needs starts later. t may be nil.
func checkCrash(e observe.Evidence, p *corev1.Pod, s corev1.ContainerStatus, t *corev1.ContainerStateTerminated) (issue.Issue, string) {
	cause := failedProbe(e, p, "Liveness", "Startup")
	var advice string
	var probes []string
	if cause != "" {
		probes = describeProbes(p, s.Name, "liveness")
	}
	switch {
	case t == nil:
	case t.Reason == "StartError":
		cause = "it could not be started: " + startCause(p, s.Name, t.Message)
	case observe.EndedForMemory(t):
		cause, advice = memoryCause(e, p, s, t.FinishedAt.Time)
	case hookFailed(e, p, s.Name, t):
		cause = "its postStart hook has failed, so the kubelet has stopped it"
	case cause != "":
		cause = fmt.Sprintf("it exited with status %d after: %s", t.ExitCode, cause)
	case t.ExitCode == 0:
		cause = "it exited with status 0: keep its command in the foreground, or use a Job"
	default:
		cause = fmt.Sprintf("it exited with status %d", t.ExitCode)
	}
	logs := suggest.Kubectl(p, "logs", p.Name, "-c", s.Name, "--previous")
	f := issue.NewProblem(issue.SubjectPods, fmt.Sprintf("%s: container %s is in a crash loop (%d restarts)", observe.PodName(p), s.Name, s.RestartCount), cause, logs)
	f = f.WithLog(p, s, true)
	f.Details = probes
	if advice != "" {
		f.Next = []string{advice, logs}
	}
	causeIsKnown := false
	if t != nil {
		causeIsKnown = t.Reason == "StartError" || observe.EndedForMemory(t) || hookFailed(e, p, s.Name, t)
	}
	endsNormally := t != nil && t.ExitCode == 0 && len(probes) == 0
	if !causeIsKnown && !endsNormally {
		f.Suspects = Suspects(e, p)
	}
	if s.RestartCount < 2 {
		f.Level = issue.Warning
		f.Text = fmt.Sprintf("%s: container %s crashed and is being restarted", observe.PodName(p), s.Name)
		return f, "crash"
	}
	return f, "crash loop"
}

// hookFailed reports whether the postStart hook of a container has failed in a run or after it.
func hookFailed(e observe.Evidence, p *corev1.Pod, container string, run *corev1.ContainerStateTerminated) bool {
	return observe.NewestEvent(e, "Pod", p, func(v *corev1.Event) bool {
		ofContainer := strings.HasSuffix(v.InvolvedObject.FieldPath, "{"+container+"}")
		return v.Reason == "FailedPostStartHook" && ofContainer && !observe.EventTime(v).Before(run.StartedAt.Time)
	}) != ""
}

// runtimeWrappers matches what the kubelet, containerd and the runtime put around the cause of an error.
var runtimeWrappers = regexp.MustCompile(`^((?i:failed to) (create|start|generate) [a-z ]*(container|task|sandbox|spec|opts)( "?[0-9a-f]{64}"?)?: |` +
	`rpc error: code = \w+ desc = |OCI runtime \w+ failed: |\w+ create failed: |unable to start container process: |error during container init: )+|: unknown$`)

// innermost returns an error of the runtime without its wrappers, and without the arguments of a program.
func innermost(message string) string {
	return printable.Redact(runtimeWrappers.ReplaceAllString(message, ""))
}

// milliMemory returns the cause for a pod with a memory limit such as 512m, or "". The errors of the
// runtime for it are about other things.
func milliMemory(p *corev1.Pod) string {
	const leastMemory = 1 << 20
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		limit := c.Resources.Limits.Memory()
		if !limit.IsZero() && limit.Value() < leastMemory {
			bytes := float64(limit.MilliValue()) / 1000
			return fmt.Sprintf("the memory limit of container %s is %s, which is %.10g bytes: write Mi or Gi, since m means a thousandth", c.Name, limit, bytes)
		}
	}
	return ""
}

// importImage returns how to get an image onto the node of a pod without a registry.
func importImage(e observe.Evidence, p *corev1.Pod) string {
	return "run kelp image import FILE on a server, or copy an archive of the image to " + e.Config.Paths().Images + " on " + p.Spec.NodeName
}

// pullWrappers matches what the kubelet, gRPC and containerd put before the cause. Most name the image.
var pullWrappers = regexp.MustCompile(`(?i)(failed to|back-off) [a-z ]+ (image|reference)( "[^"]*")?: |rpc error: code = \w+ desc = |ErrImagePull: `)

const checkProxy = "check HTTPS_PROXY and NO_PROXY of kelp on the node, also with the prefix CONTAINERD_"

// refusedByProxy matches the error of net/http if a proxy refuses CONNECT. It is only the text of the
// status, such as Forbidden. The other errors of a request start with a small letter.
var refusedByProxy = regexp.MustCompile(`"https://[^"]+": [A-Z][a-z]+( [A-Za-z]+)*$`)

// pullCause returns why an image cannot be pulled. The status of the container has the error only
// after the first attempt, the event keeps it.
func pullCause(e observe.Evidence, p *corev1.Pod, s corev1.ContainerStatus) (cause string, next []string) {
	message := cmp.Or(observe.NewestEvent(e, "Pod", p, func(v *corev1.Event) bool {
		return v.Reason == "Failed" && strings.Contains(v.Message, "pull image")
	}), s.State.Waiting.Message)
	mostTelling, _, _ := strings.Cut(message, "; ")                       // after mirrors, the message has the failure of each
	text := strings.ToLower(strings.ReplaceAll(mostTelling, s.Image, "")) // a digest can contain 403
	message = pullWrappers.ReplaceAllString(message, "")
	if name, rest, found := strings.Cut(message, ": "); found && strings.Contains(name, s.Image) && !strings.Contains(name, " ") {
		message = rest
	}
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
	}
	registries, offline := e.Config.Containerd.Registries, "or "+importImage(e, p)
	there := e // the disk is that of the node, which may be an agent
	there.Datastore = observe.Datastore{}
	there.Unit.Name = observe.UnitOf(e, p.Spec.NodeName)
	if next := suggest.RepairSteps(there, health.DiskFault(text)); next != nil {
		for i := range next {
			next[i] = suggest.On(p.Spec.NodeName, next[i])
		}
		return s.Image + ": " + message, next
	}
	if cause, next := localRegistryCause(e, p, s.Image, mostTelling); cause != "" {
		return cause, []string{next, offline}
	}
	switch {
	case has("no match for platform"):
		return fmt.Sprintf("%s exists, but not for %s of node %s", s.Image, architectureOf(e, p), p.Spec.NodeName),
			[]string{"use an image for that architecture, or choose another node with a nodeSelector for " + corev1.LabelArchStable}
	case has("from the servers"):
		return fmt.Sprintf("%s: node %s cannot get this imported image: %s", s.Image, p.Spec.NodeName, message), []string{"kelp image list"}
	case has("proxyconnect"):
		return fmt.Sprintf("%s: the HTTP proxy of node %s does not respond: %s", s.Image, p.Spec.NodeName, message), []string{checkProxy, offline}
	case has("proxy authentication required") || refusedByProxy.MatchString(mostTelling):
		return fmt.Sprintf("%s: the HTTP proxy of node %s does not connect to the registry: %s", s.Image, p.Spec.NodeName, message),
			[]string{checkProxy, offline}
	case has("toomanyrequests", "429 too many"):
		return fmt.Sprintf("%s: the registry limits the number of pulls: %s", s.Image, message), []string{"wait, or add credentials or a mirror to " + registries, offline}
	case has("unauthorized", "access denied", "access to the resource is denied", "authentication required", "authorization failed", "403 forbidden"):
		return fmt.Sprintf("%s: the registry requires credentials, or the repository does not exist: %s", s.Image, message),
			[]string{"add credentials to " + registries + ", or an imagePullSecret to the pod"}
	case has("no such host", "dial tcp", "timeout", "connection refused", "network is unreachable", "temporary failure"):
		return fmt.Sprintf("%s: the registry is unreachable from node %s: %s", s.Image, p.Spec.NodeName, message),
			[]string{"check the network of the node, or configure a mirror in " + registries, offline}
	case has("x509", "certificate"):
		return fmt.Sprintf("%s: the certificate of the registry is not trusted: %s", s.Image, message), []string{"add its CA to " + registries}
	case has("not found", "manifest unknown") && strings.Contains(message, "containerd.disableDefaultEndpoint"):
		return fmt.Sprintf("%s does not exist in the mirrors: %s", s.Image, message), []string{"correct its name or tag, or copy it to a mirror", offline}
	case has("not found", "manifest unknown"):
		return fmt.Sprintf("%s does not exist in the registry: %s", s.Image, message), []string{"correct its name or tag", offline}
	}
	return s.Image + ": " + message, []string{suggest.Describe("pod", p), offline}
}
