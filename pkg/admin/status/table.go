package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// Print writes the summary and the nodes as tables.
func (c Cluster) Print(w io.Writer, now time.Time) error {
	t := printable.NewTable(w)
	c.Drill.printSummary(t, now)
	c.printOwned(t, now)
	c.printAlerts(t)
	if i := slices.IndexFunc(c.Verdicts, func(v issue.Verdict) bool { return v.Kind == judge.KindQuorum }); i >= 0 {
		t.Row("cluster", c.Verdicts[i].Summary)
	} else if len(c.Nodes) > 0 {
		t.Row("cluster", c.counts())
	}
	c.withoutOwnProblems().printProblems(t)
	if c.Datastore.Kind != "" {
		t.Row("datastore", c.Datastore.line())
	}
	if c.Leader != "" {
		t.Row("leader", c.Leader+" runs the controllers")
	}
	if c.Upgrade.Name != "" {
		t.Row("cluster upgrade", c.Upgrade.line())
		printGate(t, c.Upgrade.Gate)
	}
	c.printRestarts(t)
	c.printUpdates(t, now)
	if c.Certificate.overdue {
		t.Row("certificates", fmt.Sprintf("next expiry on this machine: %s, in %d days", c.Certificate.Name, c.Certificate.DaysLeft))
	}
	if c.Hostname != "" {
		t.Row("host name", c.Hostname+"; the node keeps the name with which it was registered")
	}
	if c.Problem != "" {
		t.Row("note", c.Problem)
	}
	c.printNodes(t)
	c.printFloating(t)
	c.Drill.printItems(t)
	return t.Flush()
}

// counts returns the number of machines by role, and how many are ready.
func (c Cluster) counts() string {
	servers, ready, troubled := 0, 0, 0
	unchecked := 0
	for _, n := range c.Nodes {
		if n.Server {
			servers++
		}
		if n.Ready {
			ready++
		}
		if len(n.Problems) > 0 {
			troubled++
		}
		if len(n.Unchecked) > 0 {
			unchecked++
		}
	}
	state := "all ready"
	switch {
	case ready < len(c.Nodes):
		state = fmt.Sprintf("%d of %d ready", ready, len(c.Nodes))
	case c.Problem != "" || c.Datastore.Problem != "" || troubled+unchecked > 0: // there may be others, or they do not work
		state = fmt.Sprintf("%d ready", ready)
	}
	if troubled > 0 {
		state += fmt.Sprintf(", %d with problems", troubled)
	}
	if unchecked > 0 {
		state += fmt.Sprintf(", %d not checked", unchecked)
	}
	if servers == 0 { // an agent does not see them
		return issue.Count(len(c.Nodes), "agent") + ", " + state
	}
	return strings.Join([]string{issue.Count(servers, "server"), issue.Count(len(c.Nodes)-servers, "agent"), state}, ", ")
}

func (d Datastore) line() string {
	text := string(d.Kind)
	if d.Kind == config.DatastoreSQLite {
		text = "SQLite"
	}
	if d.Problem != "" {
		return text + ": " + d.Problem
	}
	if d.Kind == config.DatastoreEtcd {
		text += ": " + issue.Count(d.Voters, "voter")
		if d.Learners > 0 {
			text += ", " + issue.Count(d.Learners, "learner")
		}
		text += fmt.Sprintf(", leader %s, %s", cmp.Or(d.Leader, "unknown"), printable.Size(d.Size))
	}
	return text
}

func (s Snapshots) line(now time.Time) string {
	text := "none"
	if !s.Newest.IsZero() {
		text = fmt.Sprintf("%d valid, newest from %s ago on %s", s.Valid, duration.HumanDuration(max(0, now.Sub(s.Newest))), s.Node)
	}
	if !s.Read.IsZero() {
		text += ", checked for damage in the last " + since(s.Read, now)
	}
	if s.Failed > 0 {
		text += fmt.Sprintf(", %d unusable", s.Failed)
	}
	switch {
	case s.Next.IsZero():
	case s.Next.After(now):
		text += "; next in " + duration.HumanDuration(s.Next.Sub(now))
	default:
		text += "; next is due now"
	}
	return text
}

func (u Upgrade) line() string {
	text := fmt.Sprintf("%s to %s: %s", u.Name, u.Version, strings.ToLower(cmp.Or(u.Phase, "Pending")))
	if u.Message != "" {
		text += ": " + u.Message
	}
	return text
}

// PrintMachine writes the state of kelp on this machine, with the components that are not ready, or
// with all of them, and with their problems.
func PrintMachine(w io.Writer, st localapi.Status, all bool, now time.Time) error {
	var shown []supervisor.Status
	ready, pending := 0, ""
	for _, c := range st.Components {
		if c.Name == names.ConfigReload {
			pending = c.Note
		}
		if c.OK() {
			ready++
		}
		if all || !c.OK() {
			shown = append(shown, c)
		}
	}
	state := "ready"
	if !st.Ready {
		state = "not ready"
	}
	t := printable.NewTable(w)
	process := "kelp " + st.Version
	if len(shown) > 0 {
		process = fmt.Sprintf("%d of %d components ready, %s, PID %d", ready, len(st.Components), process, st.PID)
	}
	t.Row(fmt.Sprintf("node %s is %s: %s, up %s, API at %s", st.Node, state, process, duration.HumanDuration(now.Sub(st.Started)), st.API))
	if line := st.Upgrade.Line(now); line != "" {
		t.Row("upgrade: " + line)
	}
	if pending != "" {
		t.Row("configuration: " + pending)
	}
	if len(shown) > 0 {
		t.Row()
		t.Row("COMPONENT", "STATE", "SINCE", "READY AFTER", "MESSAGE")
	}
	for _, c := range shown {
		readyAfter := "-"
		if c.ReadyAfter > 0 {
			readyAfter = fmt.Sprintf("%.2fs", c.ReadyAfter)
		}
		state := string(c.State)
		if c.Once && c.State == supervisor.Ready {
			state = "done"
		}
		t.Row(c.Name, state, duration.HumanDuration(now.Sub(c.Since)), readyAfter, observe.ComponentMessage(c))
	}
	printOwnProblems(t, st.Problems, now)
	return t.Flush()
}
