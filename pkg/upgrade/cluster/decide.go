package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
)

const (
	// maxParallelAgents is how many agents are upgraded at the same time. With spec.drain it is
	// one, because their pods need space on the other nodes, and so it is behind the gate.
	maxParallelAgents = 3
	// preparationTime is how long a node may take for the download and the rehearsal, in addition
	// to the timeout of the start.
	preparationTime = 30 * time.Minute
	// minPatience is how long an upgrade waits for an absent node, also with a shorter timeout.
	minPatience = 2 * time.Minute

	pausedMessage = "paused by spec.paused"
)

// Node is the state of a node.
type Node struct {
	Name    string
	Server  bool
	Leader  bool // has the leader lease
	Ready   bool
	Version string
	// Architecture is set only for the planning of updates.
	Architecture string
	Failure      string // why its upgrade failed, as reported by the node
	BackFailure  string // the same for its way back

	Report      restartreport.Report // without an answer to another request
	JoinedLater bool                 // than the request was created
}

// View is the input of Decide.
type View struct {
	Spec        apis.UpgradeSpec
	Status      apis.UpgradeStatus
	Nodes       []Node
	EtcdProblem string // the problem of an etcd member, if any
	Timeout     time.Duration
	Now         time.Time
	LeaderSince time.Time // since when this server decides
	Restored    bool      // the cluster was restored or reset after the request
	// Look is nil unless the gate has just looked at the applications.
	Look *Look
	// AutoClaims returns the claims of a node that ask for a failover, or why one would get none.
	AutoClaims func(node string) ([]string, error)
	Work       Work
	Relocation Relocation

	nodes map[string]Node // by name, set by Decide
}

// Decide returns the next status. A node that is Running in it upgrades itself.
func Decide(v View) apis.UpgradeStatus {
	v.nodes = map[string]Node{}
	for _, n := range v.Nodes {
		v.nodes[n.Name] = n
	}
	if v.Spec.Action != "" {
		return v.decideRestart()
	}
	s, last := v.carriedStatus(), map[string]apis.UpgradeNode{}
	for _, e := range v.Status.Nodes {
		last[e.Name] = e
	}
	for _, n := range v.Nodes {
		s.Nodes = append(s.Nodes, v.nodeStatus(n, last[n.Name]))
	}
	sortNodes(v, s.Nodes)
	v.noteHolds(&s)
	if !v.proceeds(&s) {
		return s
	}
	s.Message = v.blockedBy(s)
	held := slices.IndexFunc(s.Nodes, v.isHeld)
	switch {
	case s.Message != "":
	case v.pause() != "":
		s.Phase, s.Message = apis.Paused, v.pause()
	case held >= 0 && !anyBusy(s): // an upgrade needs all nodes, and should not stop halfway
		s.Message = waitingForHold(s.Nodes[held])
		return s // the window limits this wait
	default:
		v.startNodes(&s)
	}
	if v.pause() == "" && !anyBusy(s) {
		v.limitWait(&s, max(v.Timeout, minPatience))
	}
	return s
}

// pause returns why no further node may begin although it could, or "".
func (v View) pause() string {
	switch {
	case v.Spec.Paused:
		return pausedMessage
	case v.windowHasEnded():
		return "waiting for the next window"
	}
	return ""
}

func (v View) windowHasEnded() bool {
	return v.Spec.StartBefore != nil && !v.Now.Before(v.Spec.StartBefore.Time)
}

func anyBusy(s apis.UpgradeStatus) bool { return slices.ContainsFunc(s.Nodes, apis.UpgradeNode.Busy) }

// nodeStatus returns the new status of a node. The last one is empty for a new node.
func (v View) nodeStatus(n Node, e apis.UpgradeNode) apis.UpgradeNode {
	e.Name, e.Version = n.Name, n.Version
	upgraded := n.Ready && n.Version == v.Spec.Version
	switch e.State {
	case apis.Running:
		isConfirmed := n.Report.Version != "" && !n.Report.Unconfirmed
		limit := v.Timeout + preparationTime
		isFinal := isConfirmed || e.Line == "" // without a line, it has not reported before either
		switch {
		case n.Failure != "":
			return ended(e, apis.Failed, n.Failure, v.Now)
		case upgraded && isFinal:
			return ended(e, apis.Done, "", v.Now)
		case e.Started != nil && v.Now.Sub(e.Started.Time) > limit:
			return ended(e, apis.Failed, fmt.Sprintf("timed out after %s", limit), v.Now)
		}
	case apis.Done:
		if e.From != "" && n.Version != v.Spec.Version && v.Status.TakeBack == nil {
			e.State = apis.Failed
			e.Message = "it has left the new version, and runs kelp " + n.Version
		}
	case apis.TakingBack:
		return v.statusOnWayBack(n, e)
	case "":
		if upgraded {
			return ended(e, apis.Done, "", v.Now)
		}
	}
	return e
}

// sortNodes sorts servers before agents, and the leading server last of the servers.
func sortNodes(v View, entries []apis.UpgradeNode) {
	rank := func(e apis.UpgradeNode) int {
		switch n := v.node(e.Name); {
		case n.Server && !n.Leader:
			return 0
		case n.Server:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(entries, func(a, b apis.UpgradeNode) int {
		return cmp.Or(rank(a)-rank(b), strings.Compare(a.Name, b.Name))
	})
}

func (v View) node(name string) Node {
	if n, found := v.nodes[name]; found {
		return n
	}
	return Node{Name: name}
}

// blockedBy returns why no further node can be upgraded now, empty if one can.
func (v View) blockedBy(s apis.UpgradeStatus) string {
	for _, e := range s.Nodes {
		n := v.node(e.Name)
		switch {
		case e.State == apis.Done && (!n.Ready || n.Version != v.Spec.Version):
			return fmt.Sprintf("waiting for %s, which is not ready after its upgrade", n.Name)
		case n.Server && e.Busy():
			return "upgrading " + n.Name
		}
	}
	if !v.hasWaiting(s, true) {
		return ""
	}
	return v.controlPlaneProblem()
}

// unsafeToStop returns why a node must not stop now, empty if it can. The upgrade of an agent does
// not depend on the servers.
func (v View) unsafeToStop(name string) string {
	if v.Spec.Action == "" && !slices.ContainsFunc(v.Nodes, func(n Node) bool { return n.Name == name && n.Server }) {
		return ""
	}
	return v.controlPlaneProblem()
}

// evicts reports whether the pods of a node are evicted. Before a restart or a reboot of the only
// node, they would have no place to go, and each PodDisruptionBudget would block it.
func (v View) evicts() bool { return v.Spec.Drain && (v.Spec.Action == "" || len(v.Nodes) > 1) }

// controlPlaneProblem returns which server or etcd member is not healthy, empty if all are.
func (v View) controlPlaneProblem() string {
	var down []string
	for _, n := range v.Nodes {
		if n.Server && !n.Ready {
			down = append(down, n.Name)
		}
	}
	if len(down) > 0 {
		return fmt.Sprintf("waiting for server %s, which is not ready", slices.Min(down))
	}
	if v.EtcdProblem != "" {
		return "waiting for etcd: " + v.EtcdProblem
	}
	return ""
}

// hasWaiting reports whether there are servers, or agents, whose upgrade has not started.
func (v View) hasWaiting(s apis.UpgradeStatus, servers bool) bool {
	return slices.ContainsFunc(s.Nodes, func(e apis.UpgradeNode) bool { return e.State == "" && v.node(e.Name).Server == servers })
}

// startNodes starts the upgrade of the next nodes.
func (v View) startNodes(s *apis.UpgradeStatus) {
	servers, slots := v.hasWaiting(*s, true), maxParallelAgents
	if servers || v.Spec.Drain || v.Spec.Gated() {
		slots = 1
	}
	for _, e := range s.Nodes {
		if e.Busy() {
			slots--
		}
	}
	var notReady []string
	for i := range s.Nodes {
		e := &s.Nodes[i]
		n := v.node(e.Name)
		switch {
		case e.State != "" || servers && !n.Server:
		case !n.Ready:
			notReady = append(notReady, n.Name)
		case slots > 0:
			now := metav1.NewTime(v.Now)
			e.State, e.Started = firstState(v.Spec), &now
			slots--
			e.Line = n.Report.Line
			if v.Spec.Gated() {
				e.From = n.Version
			}
		}
	}
	if !anyBusy(*s) && len(notReady) > 0 {
		s.Message = fmt.Sprintf("waiting for %s, which is not ready", strings.Join(notReady, ", "))
	}
}
