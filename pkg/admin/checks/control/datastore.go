package control

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// slowFsync and slowCommit are etcd's recommended limits for the 99th percentile.
	slowFsync  = 10 * time.Millisecond
	slowCommit = 25 * time.Millisecond
	// slowRoundTrip is half of the heartbeat interval.
	slowRoundTrip = 50 * time.Millisecond
	// manyLeaderChanges are more than joining servers and restarts cause.
	manyLeaderChanges = 10
	// largeDatabase is the size in bytes from which restarts and snapshots take long.
	largeDatabase = 2 << 30
)

// CheckDatastore reports a datastore that is unreachable, degraded or slow.
func CheckDatastore(e observe.Evidence) []issue.Issue {
	d := e.Datastore
	if !e.Server {
		return nil
	}
	if e.Status == nil && d.Err != "" && !d.External() {
		return []issue.Issue{issue.NewUnknown(issue.SubjectDatastore, "not checked: "+observe.KelpState(e))}
	}
	list := append(checkMembers(e), checkAlarms(d)...)
	if d.Err != "" {
		return append(list, checkUnresponsive(e).Shows(issue.DatastoreDown).Follows(issue.DiskUnusable, issue.DatastoreDown))
	}
	list = append(list, checkLatency(e)...)
	if d.Size > largeDatabase {
		list = append(list, issue.NewWarning(issue.SubjectDatastore, fmt.Sprintf("the database is large: %s", printable.Size(d.Size)), "many, large or frequently changed objects", "kelp kubectl get --raw /metrics | grep apiserver_resource_objects | sort -g -k2 | tail"))
	}
	if len(list) == 0 {
		kind := string(d.Kind)
		if d.Kind == config.DatastoreSQLite {
			kind = "SQLite"
		}
		text := fmt.Sprintf("%s responds in %s", kind, observe.Slowest(d.Reads).Round(10*time.Microsecond))
		if d.Fsync > 0 {
			text += fmt.Sprintf(", 99%% of fsyncs take at most %s", d.Fsync.Round(100*time.Microsecond))
		}
		list = append(list, issue.Issue{Level: issue.Good, Subject: issue.SubjectDatastore, Text: text})
	}
	return list
}

func checkUnresponsive(e observe.Evidence) issue.Issue {
	const text = "the datastore does not respond"
	d := e.Datastore
	slow := slowDisk(e, observe.ReadLimit/4)
	cause := d.Err
	fault := diskFault(e)
	switch {
	case d.External():
		return issue.NewProblem(issue.SubjectDatastore, text, cause, "check that it is running and reachable from this machine", suggest.Journal(e))
	case fault.Text != "":
		return issue.NewProblem(issue.SubjectDatastore, text, fault.Text, append(slices.Clone(fault.Next), suggest.ComponentLog(e, names.Datastore))...)
	case mostServersFail(e):
		failed := serverFailures(e)
		cause = fmt.Sprintf("%d of %d servers do not respond, so etcd has no quorum here: %s", len(failed), len(e.Servers)+1, strings.Join(failed, "; "))
		return issue.NewProblem(issue.SubjectDatastore, text, cause, afterLossOfQuorum(e)...)
	case d.NoLeader && len(e.Servers) > 0:
		cause = noLeader(e)
	case len(slow) > 0 && stalls(e):
		return issue.NewProblem(issue.SubjectDatastore, text, strings.Join(slow, "; ")+"; "+d.Err, suggest.DiskActivity, "kelp check", suggest.ComponentLog(e, names.Datastore))
	case len(e.Load.Shortages()) > 0 && strings.Contains(d.Err, "deadline"):
		return issue.NewProblem(issue.SubjectDatastore, text, observe.SlowCause(e)+"; "+d.Err, suggest.BusyProcesses, suggest.ComponentLog(e, names.Datastore))
	}
	if d.Kind == config.DatastoreEtcd && len(e.Servers) > 0 {
		return issue.NewProblem(issue.SubjectDatastore, text, cause, suggest.ComponentLog(e, names.Datastore), "on the other servers, which may work without this one: kelp doctor")
	}
	if d.Kind == config.DatastoreEtcd {
		return issue.NewProblem(issue.SubjectDatastore, text, cause, suggest.ComponentLog(e, names.Datastore), "if it has other members that are permanently lost: "+resetCluster(e))
	}
	return issue.NewProblem(issue.SubjectDatastore, text, cause, append(suggest.RepairSteps(e, health.DatastoreFault(cause)), suggest.ComponentLog(e, names.Datastore), suggest.Command("df", "-h", e.Config.Paths().SQLite))...)
}

// diskFault returns the preflight check that found the disk of the datastore full or read-only.
func diskFault(e observe.Evidence) issue.Issue {
	for _, f := range e.Host {
		if f.Level == issue.Problem && IsDiskCheck(f) {
			return f
		}
	}
	return issue.Issue{}
}

// IsDiskCheck reports whether a finding comes from the preflight check of a data directory.
func IsDiskCheck(f issue.Issue) bool {
	return f.Subject == "data directory" || f.Subject == "datastore directory"
}

// stalls reports whether the disk is so slow that requests time out.
func stalls(e observe.Evidence) bool {
	testIsSlow := slices.ContainsFunc(e.Host, func(f issue.Issue) bool { return f.Subject == issue.SubjectDiskSpeed && f.Level != issue.Good })
	return e.Datastore.Fsync >= 10*slowFsync || e.Datastore.Commit >= 10*slowCommit || testIsSlow
}

func checkAlarms(d observe.Datastore) []issue.Issue {
	var list []issue.Issue
	for _, alarm := range d.Alarms {
		f := issue.NewProblem(issue.SubjectDatastore, "etcd raised the alarm "+alarm, "", "kelp etcd members")
		switch {
		case strings.Contains(alarm, "NOSPACE"): // the servers report it as a problem, which has the alert
			f.Cause = "the database reached its quota and rejects writes"
			f.Next = []string{"delete objects that you do not need; kelp frees the space within a minute"}
		case strings.Contains(alarm, "CORRUPT"):
			f.Cause = "the data of the members differs"
			f.Next = []string{"kelp snapshot save, then remove the affected server and join it again"}
			f.Code = issue.ClusterProblem
		}
		list = append(list, f.Follows(issue.DiskUnusable))
	}
	return list
}
