package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
)

// memberCause returns why a member is unreachable, according to the connection to its server.
func memberCause(e observe.Evidence, m voters.Member) string {
	i := slices.IndexFunc(e.Servers, func(c observe.Connection) bool { return c.Node == m.Name })
	switch {
	case m.Reachable || len(m.URLs) == 0 || i < 0:
		return "" // the problem of the member says all that is known
	case strings.Contains(m.Problem, "no leader"):
		return "it responds, but has no connection to most members: an election is in progress, or 2380/tcp is blocked between servers"
	case e.Servers[i].Responds():
		return "kelp is running on that server: its etcd member is stopped, or 2379/tcp is blocked"
	case observe.Refused(e.Servers[i].Err):
		return "the machine is up, but kelp is not running on it"
	}
	return "that server is down, or the network to it is interrupted: " + e.Servers[i].Failure()
}

// checkMembers reports etcd members that are unreachable, and how many more may fail.
func checkMembers(e observe.Evidence) []issue.Issue {
	var list []issue.Issue
	total, unreachable, learners := 0, 0, 0 // voters and learners
	for _, m := range e.Datastore.Members {
		if m.Learner {
			learners++
		} else {
			total++
		}
		if m.Problem == "" {
			continue
		}
		if !m.Learner {
			unreachable++
		}
		name := cmp.Or(m.Name, "(joining)")
		list = append(list, issue.NewProblem(issue.SubjectDatastore, fmt.Sprintf("etcd member %s: %s", name, m.Problem), memberCause(e, m), suggest.On(name, "kelp doctor")).OnMachine(name))
		list[len(list)-1].About.Name = name
	}
	quorum := total/2 + 1
	switch left := total - unreachable; {
	case total > 0 && left < quorum && othersMayHaveQuorum(e):
		list = append(list, issue.NewProblem(issue.SubjectDatastore, "this server is cut off from the leader of etcd", "other servers respond, and may work without it",
			"on the other servers: kelp doctor", "allow 2379/tcp and 2380/tcp between all servers").Shows(issue.DatastoreDown))
	case total > 0 && left < quorum:
		list = append(list, issue.NewProblem(issue.SubjectDatastore, fmt.Sprintf("etcd lost quorum: %d of %d voters are unreachable", unreachable, total), "", afterLossOfQuorum(e)...).Shows(issue.DatastoreDown))
	case unreachable > 0 && left == quorum:
		list = append(list, issue.NewWarning(issue.SubjectDatastore, fmt.Sprintf("%d of %d etcd voters are unreachable: etcd loses quorum if another voter fails", unreachable, total), "", "kelp etcd members"))
	case total == 2:
		cause := ""
		if learners > 0 {
			cause = "another server is joining"
		}
		list = append(list, issue.NewWarning(issue.SubjectDatastore, "etcd has 2 voters: it loses quorum if one of them fails", cause, "kelp etcd members", "join a third server"))
	}
	return list
}

// othersMayHaveQuorum reports whether anything speaks against a lost quorum: another member has a leader,
// or most servers respond.
func othersMayHaveQuorum(e observe.Evidence) bool {
	hasLeader := func(m voters.Member) bool {
		return m.Name != e.Config.Node.Name && m.Reachable && m.Problem == "" && !m.Learner
	}
	if slices.ContainsFunc(e.Datastore.Members, hasLeader) {
		return true
	}
	return len(e.Servers) > 0 && !mostServersFail(e)
}

// mostServersFail reports whether this server reaches no majority of the servers. Those that are known
// as learners do not count.
func mostServersFail(e observe.Evidence) bool {
	all := 1
	failed := 0
	for _, c := range e.Servers {
		if slices.ContainsFunc(e.Datastore.Members, func(m voters.Member) bool { return m.Name == c.Node && m.Learner }) {
			continue
		}
		all++
		if !c.Responds() {
			failed++
		}
	}
	return failed > 0 && 2*failed >= all
}

// afterLossOfQuorum returns the advice for a server that reaches no majority. It cannot tell whether the
// others are down, or work without it.
func afterLossOfQuorum(e observe.Evidence) []string {
	return []string{
		"start kelp on the other servers; if they run, this server is cut off: repair its network, and reset nothing",
		"only if they are permanently lost, run on a remaining server: " + resetCluster(e),
	}
}

// noLeader returns why etcd has no leader, according to the connections to the other servers.
func noLeader(e observe.Evidence) string {
	failed := serverFailures(e)
	return fmt.Sprintf("etcd has no leader here, although %d of %d other servers respond: an election is in progress, or 2379/tcp and 2380/tcp are blocked between servers", len(e.Servers)-len(failed), len(e.Servers))
}

// serverFailures describes the other servers that do not respond.
func serverFailures(e observe.Evidence) []string {
	var failed []string
	for _, c := range e.Servers {
		if !c.Responds() {
			failed = append(failed, c.Failure())
		}
	}
	return failed
}

// resetCluster returns how a server continues without the other etcd members.
func resetCluster(e observe.Evidence) string {
	if e.Unit.Name == "" {
		return "stop kelp, and start it with --cluster-reset"
	}
	return "systemctl set-environment KELP_CLUSTER_RESET=true; " + suggest.RestartKelp(e) + "; systemctl unset-environment KELP_CLUSTER_RESET"
}
