package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// maxParallelAgents is how many agents are upgraded at the same time. With spec.drain it is
	// one, because their pods need space on the other nodes.
	maxParallelAgents = 3
	// preparationTime is how long a node may take for the download and the rehearsal, in addition
	// to the timeout of the start.
	preparationTime = 30 * time.Minute
)

// Node is the state of a node.
type Node struct {
	Name    string
	Server  bool
	Leader  bool // has the leader lease
	Ready   bool
	Version string
	Failure string // why its upgrade failed, as reported by the node
}

// View is the input of Decide.
type View struct {
	Spec        Spec
	Status      Status
	Nodes       []Node
	EtcdProblem string // the problem of an etcd member, if any
	Timeout     time.Duration
	Now         time.Time

	nodes map[string]Node // by name, set by Decide
}

// Decide returns the next status. A node that is Running in it upgrades itself.
func Decide(v View) Status {
	s, last := Status{Phase: Running}, map[string]NodeStatus{}
	for _, e := range v.Status.Nodes {
		last[e.Name] = e
	}
	v.nodes = map[string]Node{}
	for _, n := range v.Nodes {
		v.nodes[n.Name] = n
		s.Nodes = append(s.Nodes, v.nodeStatus(n, last[n.Name]))
	}
	sortNodes(v, s.Nodes)
	for _, n := range s.Nodes {
		if n.State == Failed {
			s.Message = fmt.Sprintf("%s: %s", n.Name, n.Message)
			return s.finished(Failed)
		}
	}
	if !slices.ContainsFunc(s.Nodes, func(n NodeStatus) bool { return n.State != Done }) {
		return s.finished(Done)
	}
	if s.Message = v.blockedBy(s); s.Message != "" {
		return s
	}
	if v.Spec.Paused {
		s.Phase, s.Message = Paused, "paused by spec.paused"
		return s
	}
	v.startNodes(&s)
	return s
}

// finished sets the final phase once all cordoned nodes are uncordoned.
func (s Status) finished(phase string) Status {
	if !slices.ContainsFunc(s.Nodes, NodeStatus.needsUncordon) {
		s.Phase = phase
	}
	return s
}

// needsUncordon reports whether the upgrade of a node is finished and the node is still cordoned.
func (n NodeStatus) needsUncordon() bool { return n.Cordoned && (n.State == Done || n.State == Failed) }

// nodeStatus returns the new status of a node. The last one is empty for a new node.
func (v View) nodeStatus(n Node, e NodeStatus) NodeStatus {
	e.Name, e.Version = n.Name, n.Version
	now := metav1.NewTime(v.Now)
	ended := func(state, message string) {
		e.State, e.Message, e.Ended = state, message, &now
	}
	upgraded := n.Ready && n.Version == v.Spec.Version
	switch e.State {
	case Running:
		limit := v.Timeout + preparationTime
		switch {
		case n.Failure != "":
			ended(Failed, n.Failure)
		case upgraded:
			ended(Done, "")
		case e.Started != nil && v.Now.Sub(e.Started.Time) > limit:
			ended(Failed, fmt.Sprintf("timed out after %s", limit))
		}
	case "":
		if upgraded {
			ended(Done, "")
		}
	}
	return e
}

// sortNodes sorts servers before agents, and the leading server last of the servers.
func sortNodes(v View, entries []NodeStatus) {
	rank := func(e NodeStatus) int {
		switch n := v.node(e.Name); {
		case n.Server && !n.Leader:
			return 0
		case n.Server:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(entries, func(a, b NodeStatus) int {
		if diff := rank(a) - rank(b); diff != 0 {
			return diff
		}
		return strings.Compare(a.Name, b.Name)
	})
}

func (v View) node(name string) Node {
	if n, found := v.nodes[name]; found {
		return n
	}
	return Node{Name: name}
}

// blockedBy returns why no further node can be upgraded now, empty if one can.
func (v View) blockedBy(s Status) string {
	for _, e := range s.Nodes {
		n := v.node(e.Name)
		switch {
		case e.State == Done && (!n.Ready || n.Version != v.Spec.Version):
			return fmt.Sprintf("waiting for %s, which is not ready after its upgrade", n.Name)
		case n.Server && (e.State == Running || e.State == Draining):
			return "upgrading " + n.Name
		}
	}
	if !v.hasWaiting(s, true) {
		return ""
	}
	for _, n := range v.Nodes {
		if n.Server && !n.Ready {
			return fmt.Sprintf("waiting for server %s, which is not ready", n.Name)
		}
	}
	if v.EtcdProblem != "" {
		return "waiting for etcd: " + v.EtcdProblem
	}
	return ""
}

// hasWaiting reports whether there are servers, or agents, whose upgrade has not started.
func (v View) hasWaiting(s Status, servers bool) bool {
	return slices.ContainsFunc(s.Nodes, func(e NodeStatus) bool { return e.State == "" && v.node(e.Name).Server == servers })
}

// startNodes starts the upgrade of the next nodes.
func (v View) startNodes(s *Status) {
	first := Running
	if v.Spec.Cordon || v.Spec.Drain {
		first = Draining
	}
	servers, slots := v.hasWaiting(*s, true), maxParallelAgents
	if servers || v.Spec.Drain {
		slots = 1
	}
	var notReady []string
	for i := range s.Nodes {
		e := &s.Nodes[i]
		n := v.node(e.Name)
		switch {
		case e.State == Running || e.State == Draining:
			slots--
		case e.State != "" || servers && !n.Server:
		case !n.Ready:
			notReady = append(notReady, n.Name)
		case slots > 0:
			now := metav1.NewTime(v.Now)
			e.State, e.Started = first, &now
			slots--
		}
	}
	busy := slices.ContainsFunc(s.Nodes, func(e NodeStatus) bool { return e.State == Running || e.State == Draining })
	if !busy && len(notReady) > 0 {
		s.Message = fmt.Sprintf("waiting for %s, which is not ready", strings.Join(notReady, ", "))
	}
}
