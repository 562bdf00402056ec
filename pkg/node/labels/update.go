package labels

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Settings are the configured labels (key=value) and taints (key=value:effect) of a Node.
type Settings struct {
	Labels []string `json:"labels,omitempty"`
	Taints []string `json:"taints,omitempty"`
}

// Update returns a copy of the Node with the wanted settings, and which of them kelp has set. The
// caller passes these as had in the next call. A taint of an administrator with the same key and
// effect stays: a node must not be able to take it over and then remove it.
func Update(node *corev1.Node, had, want Settings) (next *corev1.Node, has Settings) {
	next = node.DeepCopy()
	updateLabels(next, had.Labels, want.Labels)
	return next, Settings{Labels: want.Labels, Taints: updateTaints(next, had.Taints, want.Taints)}
}

// Settle returns what kelp has set after a change from before to after that may or may not have
// reached the Node.
func Settle(node *corev1.Node, before, after Settings) Settings {
	hasLabel := func(label string) bool {
		key, value, _ := strings.Cut(label, "=")
		got, ok := node.Labels[key]
		return ok && got == value
	}
	hasTaint := func(text string) bool {
		want := parseTaint(text)
		return slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.MatchTaint(&want) && t.Value == want.Value })
	}
	return Settings{Labels: settle(before.Labels, after.Labels, hasLabel), Taints: settle(before.Taints, after.Taints, hasTaint)}
}

// settle returns the items of both lists, and those of only one list that the Node has.
func settle(before, after []string, has func(string) bool) (set []string) {
	for _, item := range slices.Concat(before, after) {
		unchanged := slices.Contains(before, item) && slices.Contains(after, item)
		if (unchanged || has(item)) && !slices.Contains(set, item) {
			set = append(set, item)
		}
	}
	return set
}

func updateLabels(node *corev1.Node, had, want []string) {
	if node.Labels == nil {
		node.Labels = map[string]string{}
	}
	for _, l := range had {
		if key, value, _ := strings.Cut(l, "="); !slices.Contains(want, l) && node.Labels[key] == value {
			delete(node.Labels, key)
		}
	}
	for _, l := range want {
		if key, value, _ := strings.Cut(l, "="); !slices.Contains(had, l) {
			node.Labels[key] = value
		}
	}
}

func updateTaints(node *corev1.Node, had, want []string) (has []string) {
	for _, text := range had {
		if gone := parseTaint(text); !slices.Contains(want, text) {
			node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.MatchTaint(&gone) && t.Value == gone.Value })
		}
	}
	for _, text := range want {
		if !slices.Contains(had, text) {
			t := parseTaint(text)
			if slices.ContainsFunc(node.Spec.Taints, func(o corev1.Taint) bool { return o.MatchTaint(&t) }) {
				continue
			}
			node.Spec.Taints = append(node.Spec.Taints, t)
		}
		has = append(has, text)
	}
	return has
}

// parseTaint parses key=value:effect, which the configuration has validated.
func parseTaint(text string) corev1.Taint {
	i := strings.LastIndex(text, ":")
	key, value, _ := strings.Cut(text[:max(i, 0)], "=")
	return corev1.Taint{Key: key, Value: value, Effect: corev1.TaintEffect(text[i+1:])}
}
