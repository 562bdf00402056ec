package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/upgrade/updates"
)

// Cluster summarizes the cluster, as this machine sees it.
type Cluster struct {
	Problem     string      `json:"problem,omitempty"` // why the summary is incomplete
	Drill       *Drill      `json:"drill,omitempty"`   // nil unless this machine holds one
	Nodes       []Node      `json:"nodes,omitempty"`
	Datastore   Datastore   `json:"datastore"`
	Leader      string      `json:"leader,omitempty"` // server that holds the leader lease, if there are several
	Certificate Certificate `json:"certificate,omitzero"`
	Snapshots   Snapshots   `json:"snapshot,omitzero"`
	Volumes     Volumes     `json:"volumes,omitzero"`
	Trash       Trash       `json:"trash,omitzero"`
	Stored      Stored      `json:"stored,omitzero"`
	Upgrade     Upgrade     `json:"upgrade,omitzero"` // the newest upgrade of the cluster
	Restart     Restart     `json:"restart,omitzero"` // the newest restart or reboot of nodes
	// History is empty without backups.
	History History `json:"backupHistory,omitzero"`
	// Unprotected is what the last line names.
	Unprotected backups.Unprotected `json:"unprotected,omitzero"`
	// NoSecondCopy is set if there is neither a bucket nor a directory, and only one server can run pods.
	NoSecondCopy bool `json:"noSecondCopy,omitempty"`
	// Updates is empty while they are not set up.
	Updates updates.Summary `json:"updates,omitzero"`
	// Applications is nil on agents, and without the API.
	Applications *issue.Applications `json:"applications,omitempty"`
	// Floating says which machine has each floating address.
	Floating []floating.Status `json:"floatingAddresses,omitempty"`
	// Hostname is the name of this machine if it was renamed after its node was registered.
	Hostname string `json:"hostname,omitempty"`
	// Verdicts are what the summary shows.
	Verdicts issue.Verdicts `json:"-"`
	// Alerts is whether a webhook or a heartbeat is set. It is nil if this machine does not know.
	Alerts *bool `json:"alerts,omitempty"`

	alertsNote string // which of the two is missing

	agent   bool   // this machine is one
	version string // of kelp on this machine
	own     Node   // has the problems of this machine that PrintMachine lists
}

// Node is a machine of the cluster. Servers with --disable-agent have no Node object.
type Node struct {
	Name    string `json:"name"`
	Server  bool   `json:"server"`
	Ready   bool   `json:"ready"`
	State   string `json:"state"`
	Version string `json:"version,omitempty"`
	Address string `json:"address,omitempty"`
	Etcd    string `json:"etcd,omitempty"` // leader, voter or learner, and a problem
	// Problems are its components that are not ready, the errors that it reports, and missing resources.
	Problems []string `json:"problems,omitempty"`
	// Warnings are its other reports. Unchecked says why it can have problems that are not listed.
	Warnings  []string `json:"warnings,omitempty"`
	Unchecked []string `json:"unchecked,omitempty"`
	// NeedsRestart are the changed settings that take effect after a restart of kelp.
	NeedsRestart []string `json:"needsRestart,omitempty"`
	// NeedsReboot is whether the operating system asks for a reboot.
	NeedsReboot bool `json:"needsReboot,omitempty"`
	// Usage is known only for the nodes in the table of kelp status.
	Usage Usage `json:"usage,omitzero"`

	milliCPU              uint64
	cordoned, unreachable bool
	// sentences has the text for people of each problem, warning and gap that has a code.
	sentences map[string]string
}

// Datastore summarizes the datastore.
type Datastore struct {
	Kind     config.DatastoreKind `json:"kind,omitempty"`
	Voters   int                  `json:"voters,omitempty"`
	Learners int                  `json:"learners,omitempty"`
	Leader   string               `json:"leader,omitempty"`
	Size     int64                `json:"size,omitempty"` // bytes
	Problem  string               `json:"problem,omitempty"`
}

// Certificate is the certificate of this machine that expires next.
type Certificate struct {
	Name     string    `json:"name"`
	NotAfter time.Time `json:"notAfter"`
	DaysLeft int       `json:"daysLeft"`

	overdue bool // kelp should have renewed it
}

// Snapshots summarizes the snapshots of all servers.
type Snapshots struct {
	Newest time.Time `json:"newest,omitzero"` // valid one
	Node   string    `json:"node,omitempty"`  // that has it
	Valid  int       `json:"good"`
	Failed int       `json:"failed,omitempty"`

	Incomplete string    `json:"incomplete,omitempty"`    // what the newest one lacks
	Uploaded   time.Time `json:"newestUploaded,omitzero"` // creation of the newest one with a copy
	Next       time.Time `json:"next,omitzero"`           // of the schedule, without its jitter
	Read       time.Time `json:"dataChecked,omitzero"`    // each valid file was read since

	lastScheduled time.Time // creation of the newest snapshot that the schedule has saved
}

// Upgrade is an upgrade of the cluster.
type Upgrade struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Phase   string `json:"phase"`
	Message string `json:"message,omitempty"`
	Gate    string `json:"gate,omitempty"` // what it has last seen of the applications
}

func nextExpiry(list []pki.Status, now time.Time) Certificate {
	var next Certificate
	for _, c := range list {
		if !c.NotAfter.IsZero() && (next.Name == "" || c.NotAfter.Before(next.NotAfter)) {
			next = Certificate{Name: c.Name, NotAfter: c.NotAfter, DaysLeft: c.DaysLeft, overdue: nodes.RenewalOverdue(c, now)}
		}
	}
	return next
}

// add adds the objects of the API and the members of etcd to the summary.
func (c *Cluster) add(found objects.Cluster, members []voters.Member) {
	found.DropUnusedLease(c.Datastore.Kind)
	c.Leader = objects.Leader(found.Leases)
	for i := range found.Nodes {
		c.Nodes = append(c.Nodes, newNode(&found.Nodes[i]))
	}
	for _, m := range members {
		c.addMember(m)
	}
	c.sortNodes()
	c.addNewestRequests(found.Upgrades)
	newest := objects.NewestSnapshot(found.Snapshots, time.Now())
	c.Snapshots.Newest = newest.Spec.Created
	c.Snapshots.Node = newest.Spec.Node
	for _, s := range found.Snapshots {
		c.Snapshots.add(s)
	}
}

func (c *Cluster) addMember(m voters.Member) {
	role := "voter"
	switch {
	case m.Learner:
		role = "learner"
		c.Datastore.Learners++
	case m.Leader:
		role, c.Datastore.Leader = "leader", m.Name
	}
	if !m.Learner {
		c.Datastore.Voters++
	}
	if m.Problem != "" {
		role += ", " + m.Problem
	}
	c.Datastore.Size = max(c.Datastore.Size, m.DBSize)
	name := cmp.Or(m.Name, "(joining)") // etcd learns the name when the member starts
	n := c.findOrAdd(m.Name, Node{Name: name, Ready: m.Problem == ""})
	n.Server, n.Etcd = true, role
	if m.Problem != "" {
		n.setDown("not ready")
	}
}

// findOrAdd returns the machine with a name. If there is none, it adds missing as one without a Node.
func (c *Cluster) findOrAdd(name string, missing Node) *Node {
	if i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.Name == name }); i >= 0 {
		return &c.Nodes[i]
	}
	missing.State = "no node"
	c.Nodes = append(c.Nodes, missing)
	return &c.Nodes[len(c.Nodes)-1]
}

// markDown marks the servers that do not respond, and adds those without a node. A Node becomes
// unreachable only 40 seconds after its server.
func (c *Cluster) markDown(machines observe.Machines) {
	for _, m := range machines.List {
		if m.Unreachable {
			c.findOrAdd(m.Name, Node{Name: m.Name, Server: true}).setDown("unreachable")
		}
	}
	c.sortNodes()
}

// markSilent marks the nodes that no server reaches any more.
func (c *Cluster) markSilent(silent map[string]bool) {
	for i := range c.Nodes {
		if silent[c.Nodes[i].Name] {
			c.Nodes[i].setDown("unreachable")
		}
	}
}

// setDown marks a machine as not ready, for a reason that its Node does not show yet.
func (n *Node) setDown(state string) {
	n.Ready = false
	if n.unreachable {
		return
	}
	n.unreachable = state == "unreachable"
	n.State = state
	if n.cordoned {
		n.State += ", cordoned"
	}
}

func (c *Cluster) sortNodes() {
	slices.SortStableFunc(c.Nodes, func(a, b Node) int {
		if a.Server != b.Server {
			return map[bool]int{true: -1, false: 1}[a.Server]
		}
		return strings.Compare(a.Name, b.Name)
	})
}

func newNode(n *corev1.Node) Node {
	node := Node{
		Name: n.Name, Server: objects.IsServer(n), Ready: nodefacts.Ready(n), State: "not ready",
		Version: n.Status.NodeInfo.KubeletVersion, Address: objects.InternalIP(n),
	}
	node.milliCPU = uint64(max(n.Status.Capacity.Cpu().MilliValue(), 0))
	node.cordoned = n.Spec.Unschedulable
	node.unreachable = nodefacts.Unreachable(n)
	report, _ := restartreport.Of(n)
	node.NeedsRestart, node.NeedsReboot = report.NeedsRestart, report.NeedsReboot
	if node.Ready {
		node.State = "ready"
	} else if nodefacts.Unreachable(n) {
		node.State = "unreachable"
	}
	if n.Spec.Unschedulable {
		node.State += ", cordoned"
	}
	return node
}

// addNewestRequests adds the newest upgrade, and the newest restart or reboot.
func (c *Cluster) addNewestRequests(all []apis.Upgrade) {
	newestFirst := func(a, b apis.Upgrade) int { return b.CreationTimestamp.Compare(a.CreationTimestamp.Time) }
	for _, u := range slices.SortedStableFunc(slices.Values(all), newestFirst) {
		switch {
		case u.Spec.Action == "" && c.Upgrade.Name == "":
			c.Upgrade = Upgrade{u.Name, u.Spec.Version, u.Status.Phase, u.Status.Message, seenByGate(u)}
		case u.Spec.Action != "" && c.Restart.Name == "":
			c.Restart = Restart{u.Name, string(u.Spec.Action), cmp.Or(u.Status.Phase, apis.Pending), u.Status.Message, seenByGate(u)}
		}
	}
}
