package hook

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Annotations of pods.
const (
	FreezeAnnotation        = "backup.kelp.io/freeze"
	FreezeTimeoutAnnotation = "backup.kelp.io/freeze-timeout"
)

// hookPrefixes are how the annotations of a hook start: kelp's, Velero's, and Velero's older ones.
// The names command, container, timeout and on-error follow.
var hookPrefixes = map[string][]string{
	"pre":  {"backup.kelp.io/pre-", "pre.hook.backup.velero.io/", "hook.backup.velero.io/"},
	"post": {"backup.kelp.io/post-", "post.hook.backup.velero.io/"},
}

const (
	DefaultTimeout       = 30 * time.Second // as in Velero
	DefaultFreezeTimeout = 30 * time.Second
	// DefaultPause limits the freeze of a pod that has not asked for one.
	DefaultPause = 3 * time.Second
	// LongPause replaces DefaultPause once a day for a volume without a recent consistent backup.
	LongPause = 30 * time.Second
	// MaxTimeout limits one hook or freeze. namespaceHookTime limits the sum of the hooks.
	MaxTimeout = time.Hour
)

// Plan is how a running pod is prepared for a backup.
type Plan struct {
	Name string `json:"name"`
	UID  string `json:"uid"`
	Pre  *Hook  `json:"pre,omitempty"`
	Post *Hook  `json:"post,omitempty"`
	// Freeze is how long the pod may be frozen, 0 if it does not ask for that.
	Freeze time.Duration `json:"freeze,omitempty"`
	// Pause is how long another pod may be frozen if files change, unless it opts out with NoFreeze.
	Pause    time.Duration `json:"pause,omitempty"`
	NoFreeze bool          `json:"noFreeze,omitempty"`
	// HasTimeout is set if the pod has FreezeTimeoutAnnotation.
	HasTimeout bool   `json:"-"`
	Probes     Probes `json:"-"`
	// LimitedBy is the pod whose probes have shortened Freeze or Pause, or "".
	LimitedBy string `json:"limitedBy,omitempty"`
	// ReplicaOf identifies the StatefulSet and the operator of the pod, if it has them.
	ReplicaOf []string `json:"replicaOf,omitempty"`
	// Peers are replicas that a freeze of the pod would stop together. Freeze and Pause are then 0.
	Peers []string `json:"peers,omitempty"`
}

// Hook is a command in a container.
type Hook struct {
	Name      string `json:"name"`      // for messages
	Container string `json:"container"` // its ID
	// Pod is the UID of the pod that must have the container. Records of earlier versions lack it.
	Pod     string        `json:"pod,omitempty"`
	Command []string      `json:"command"`
	Timeout time.Duration `json:"timeout"`
	MayFail bool          `json:"mayFail,omitempty"`
}

// Active reports whether the pod asks for more than a copy of its files.
func (p Plan) Active() bool { return p.Pre != nil || p.Post != nil || p.Freeze > 0 }

// PlanOf reads the annotations of a running pod. A freeze of the pod replaces hooks that only freeze its
// disk, unless the pod turns that off.
func PlanOf(pod *corev1.Pod) (p Plan, err error) {
	p = Plan{Name: pod.Name, UID: string(pod.UID)}
	if p.Pre, err = hookOf(pod, "pre"); err == nil {
		p.Post, err = hookOf(pod, "post")
	}
	if err != nil {
		return p, fmt.Errorf("pod %s: %w", pod.Name, err)
	}
	replaced := p.dropDiskFreeze()
	if err := p.checkDiskFreeze(); err != nil {
		return p, err
	}
	err = p.readFreeze(pod, replaced)
	return p, err
}

// PlanOfStarting is PlanOf for a pod of which only some containers run. It has no hooks, and is frozen
// only if files change.
func PlanOfStarting(pod *corev1.Pod) Plan {
	p := Plan{Name: pod.Name, UID: string(pod.UID)}
	_ = p.readFreeze(pod, false) // reported when the pod runs
	p.Pause, p.Freeze = cmp.Or(p.Freeze, p.Pause, DefaultPause), 0
	return p
}

// readFreeze sets when the pod is frozen. Always applies to one without the annotation.
func (p *Plan) readFreeze(pod *corev1.Pod, always bool) error {
	p.Probes = ProbesOf(pod, time.Now())
	p.HasTimeout = pod.Annotations[FreezeTimeoutAnnotation] != ""
	text := pod.Annotations[FreezeAnnotation]
	always, err := strconv.ParseBool(cmp.Or(text, strconv.FormatBool(always)))
	switch {
	case err != nil:
		err = fmt.Errorf(`annotation %s: want "true" or "false"`, FreezeAnnotation)
	case always:
		p.Freeze, err = timeoutOf(pod, FreezeTimeoutAnnotation, DefaultFreezeTimeout)
	case text == "":
		p.Pause, err = timeoutOf(pod, FreezeTimeoutAnnotation, DefaultPause)
	default:
		p.NoFreeze = true
	}
	if err != nil {
		return fmt.Errorf("pod %s: %w", pod.Name, err)
	}
	return nil
}

// hookOf returns the hook of a pod for a phase, or nil.
func hookOf(pod *corev1.Pod, phase string) (h *Hook, err error) {
	i := slices.IndexFunc(hookPrefixes[phase], func(prefix string) bool { return pod.Annotations[prefix+"command"] != "" })
	if i < 0 {
		return nil, nil
	}
	prefix := hookPrefixes[phase][i]
	text := pod.Annotations[prefix+"command"]
	h = &Hook{Name: phase + " hook of pod " + pod.Name}
	switch trimmed := strings.TrimSpace(text); {
	case strings.HasPrefix(trimmed, "[") && !isShellTest(trimmed):
		if json.Unmarshal([]byte(text), &h.Command) != nil || len(h.Command) == 0 {
			return nil, fmt.Errorf("annotation %scommand: want a JSON array of strings", prefix)
		}
	case i == 0:
		h.Command = []string{"sh", "-c", text}
	default:
		h.Command = []string{text} // Velero uses no shell
	}
	switch strings.ToLower(pod.Annotations[prefix+"on-error"]) {
	case "", "fail":
	case "continue":
		h.MayFail = true
	default:
		return nil, fmt.Errorf("annotation %son-error: want Fail or Continue", prefix)
	}
	if h.Timeout, err = timeoutOf(pod, prefix+"timeout", DefaultTimeout); err != nil {
		return nil, err
	}
	name := cmp.Or(pod.Annotations[prefix+"container"], pod.Spec.Containers[0].Name)
	for _, c := range slices.Concat(pod.Status.ContainerStatuses, pod.Status.InitContainerStatuses) {
		if c.Name == name { // if it has ended, the hook fails
			_, h.Container, _ = strings.Cut(c.ContainerID, "://")
			return h, nil
		}
	}
	return nil, fmt.Errorf("annotation %scontainer: there is no container %q", prefix, name)
}

// isShellTest reports whether a command that starts with a bracket is the shell's test, not JSON.
func isShellTest(text string) bool {
	hasOperator := strings.HasPrefix(text, "[ -") || strings.HasPrefix(text, "[ !")
	return hasOperator && !json.Valid([]byte(text))
}

func timeoutOf(pod *corev1.Pod, annotation string, otherwise time.Duration) (time.Duration, error) {
	text := pod.Annotations[annotation]
	if text == "" {
		return otherwise, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < time.Second || d > MaxTimeout {
		return 0, fmt.Errorf("annotation %s: want a duration from 1s to 1h", annotation)
	}
	return d, nil
}

// All returns the hooks of pods.
func All(plans []Plan) (hooks []*Hook) {
	for _, p := range plans {
		hooks = append(hooks, p.Pre, p.Post)
	}
	return slices.DeleteFunc(hooks, func(h *Hook) bool { return h == nil })
}
