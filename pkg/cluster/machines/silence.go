package machines

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

const (
	// silenceLimit is how long an ephemeral machine may be without contact.
	silenceLimit = 5 * time.Minute
	// noticeDelay is how long Kubernetes needs at least to mark a silent node as unreachable.
	noticeDelay = 40 * time.Second
)

// scaleDownTaints mark the nodes that the cluster autoscaler and Karpenter are about to terminate.
var scaleDownTaints = []string{"ToBeDeletedByClusterAutoscaler", "karpenter.sh/disrupted"}

// unreachable reports whether a Node is missing, or its kubelet has stopped reporting.
func unreachable(n *corev1.Node) bool {
	return n == nil || nodefacts.Unreachable(n)
}

// mostUnreachable reports whether more than half of the nodes are unreachable. Then the network or the
// servers are the likely cause. Nodes that an autoscaler has terminated are no sign of that.
func mostUnreachable(nodes map[string]*corev1.Node) bool {
	balance := 0
	for _, n := range nodes {
		switch {
		case !unreachable(n):
			balance--
		case !IsScaledDown(n):
			balance++
		}
	}
	return balance > 0
}

// silence measures how long ephemeral machines have been unreachable. It uses only this server's
// clock and memory, so a new leader or a restored cluster gives each machine the full time.
type silence struct {
	// trusted is when this server began to watch, or last found most nodes unreachable. Machines return
	// from an outage one by one.
	trusted time.Time
	since   map[incarnation]time.Time
}

// incarnation tells a machine from a later one with its name.
type incarnation struct {
	name   string
	joined int64
}

func incarnationOf(m registry.Machine) incarnation { return incarnation{m.Name, m.Joined.Unix()} }

// observe returns the machines that are unreachable, and those of them that have been for too long.
func (s *silence) observe(ephemeral []registry.Machine, nodes map[string]*corev1.Node, now time.Time) (silent, due []registry.Machine) {
	if mostUnreachable(nodes) {
		s.trusted = now
	}
	before := s.since
	s.since = map[incarnation]time.Time{}
	for _, m := range ephemeral {
		node := nodes[m.Name]
		if !unreachable(node) {
			continue
		}
		since, known := before[incarnationOf(m)]
		if !known {
			since = now
			if node != nil {
				since = now.Add(-noticeDelay)
			}
		}
		s.since[incarnationOf(m)], silent = since, append(silent, m)
		if now.Sub(since) >= silenceLimit && now.Sub(s.trusted) >= silenceLimit {
			due = append(due, m)
		}
	}
	return silent, due
}

// hasVolume reports whether a PersistentVolume is tied to a node. CSI drivers for local disks select
// the node with labels of their own, whose value is its name. Volumes of a zone do not count.
func hasVolume(volumes []corev1.PersistentVolume, name string, node *corev1.Node) bool {
	names := []string{name}
	if node != nil && node.Labels[corev1.LabelHostname] != "" {
		names = append(names, node.Labels[corev1.LabelHostname])
	}
	for _, pv := range volumes {
		if pv.Spec.NodeAffinity == nil || pv.Spec.NodeAffinity.Required == nil {
			continue
		}
		for _, term := range pv.Spec.NodeAffinity.Required.NodeSelectorTerms {
			for _, r := range slices.Concat(term.MatchExpressions, term.MatchFields) {
				if r.Operator == corev1.NodeSelectorOpIn && slices.ContainsFunc(r.Values, func(v string) bool { return slices.Contains(names, v) }) {
					return true
				}
			}
		}
	}
	return false
}
