package workloads

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/internal/podclaims"
)

// WaitsForWriter is the symptom of a pod that a node keeps from the volume of its predecessor.
const WaitsForWriter = "waits for the previous pod on its claim to stop"

// symptoms says for each kind of problem of checkPod what the pod does.
var symptoms = map[string]string{
	"crash":             "has crashed",
	"crash loop":        "keeps crashing",
	"unready":           "runs, but fails its readiness probe",
	"condition":         "runs, but is not ready",
	"init":              "waits for its init container",
	"slow":              "is still starting",
	"failed":            "has failed",
	"terminating":       "is stuck in Terminating",
	"gated":             "waits for its scheduling gates",
	"volume":            "waits for its volume",
	"scheduler":         "cannot be scheduled",
	"stranded":          "has its volume on an unreachable node",
	"node":              "is on a node that is not ready",
	"InvalidImageName":  "has an invalid image name",
	"ErrImageNeverPull": "lacks its image on the node",
	leftRunning:         "has a container that has failed",
}

// Trouble returns a sentence about the workload of a pod that is not ready, such as "Deployment shop/web
// keeps crashing". It quotes no error and no log of a container, so alerts may contain it.
func Trouble(e observe.Evidence, p *corev1.Pod) string {
	return e.OwnerOf(p).String() + " " + symptomOf(e, p)
}

// RootOf returns the value of Finding.Root for a pod that is not ready.
func RootOf(e observe.Evidence, p *corev1.Pod) string {
	if isOnDownNode(e, p) {
		return string(issue.NodeDown(p.Spec.NodeName))
	}
	_, kind := checkPod(e, p)
	return causeKey(e, p, kind)
}

func isOnDownNode(e observe.Evidence, p *corev1.Pod) bool {
	for i := range e.Cluster.Nodes {
		if n := &e.Cluster.Nodes[i]; n.Name == p.Spec.NodeName {
			return observe.IsDown(e, n)
		}
	}
	return false
}

// symptomOf returns the sentence of Trouble without its subject.
func symptomOf(e observe.Evidence, p *corev1.Pod) string {
	if isOnDownNode(e, p) {
		return "is on the unreachable node " + p.Spec.NodeName
	}
	f, kind := checkPod(e, p)
	image, cannotPull := strings.CutPrefix(kind, cannotPullKind)
	switch {
	case kind == "" && p.DeletionTimestamp != nil:
		return "is stopping"
	case kind == "", kind == "restarts":
		return "is not ready yet"
	case cannotPull:
		return "cannot pull the image " + image
	case strings.HasPrefix(kind, missingKind):
		return "cannot start, because " + f.Cause
	case strings.HasPrefix(kind, unschedulableKind):
		return "cannot be scheduled on any node"
	case strings.HasSuffix(f.Cause, podclaims.StillWrites):
		return WaitsForWriter
	case kind == "crash loop" && slices.Contains(lastEnds(p), oomKilled):
		return "keeps running out of memory"
	case symptoms[kind] != "":
		return symptoms[kind]
	}
	return "cannot start"
}

// lastEnds returns why the containers of a pod that are not ready have last ended.
func lastEnds(p *corev1.Pod) (reasons []string) {
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if end := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated); end != nil && !s.Ready {
			reasons = append(reasons, end.Reason)
		}
	}
	return reasons
}
