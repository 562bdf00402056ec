package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// slowRead is the heartbeat interval of etcd. A read normally takes a millisecond.
	slowRead = 100 * time.Millisecond
	// slowFsync and slowCommit are etcd's recommended limits for the 99th percentile.
	slowFsync, slowCommit = 10 * time.Millisecond, 25 * time.Millisecond
	// slowRoundTrip is half of the heartbeat interval.
	slowRoundTrip = 50 * time.Millisecond
	// manyLeaderChanges are more than joining servers and restarts cause.
	manyLeaderChanges = 10
	// largeDatabase is the size in bytes from which restarts and snapshots take long.
	largeDatabase = 2 << 30
)

const (
	diskActivity  = "vmstat 1 5"
	busyProcesses = "top -b -n 1 | head -n 20"
	// diskSpeed is the preflight check of the disk's speed.
	diskSpeed = "disk speed"
)

func slowest(list []time.Duration) time.Duration {
	if len(list) == 0 {
		return 0
	}
	return slices.Max(list)
}

// checkDatastore reports a datastore that is unreachable, degraded or slow.
func checkDatastore(e Evidence) []Finding {
	d := e.Datastore
	if !e.Server {
		return nil
	}
	if e.Status == nil && d.Err != "" && !d.External() {
		return []Finding{unknown(subjectDatastore, "not checked: "+kelpState(e))}
	}
	list := append(checkMembers(e), checkAlarms(d)...)
	if d.Err != "" {
		return append(list, checkUnresponsive(e).shows(datastoreDown).follows(diskUnusable, datastoreDown))
	}
	list = append(list, checkLatency(e)...)
	if d.Size > largeDatabase {
		list = append(list, warning(subjectDatastore, fmt.Sprintf("the database is large: %s", printable.Size(d.Size)), "many, large or frequently changed objects", "kelp kubectl get --raw /metrics | grep apiserver_resource_objects | sort -g -k2 | tail"))
	}
	if len(list) == 0 {
		kind := string(d.Kind)
		if d.Kind == config.DatastoreSQLite {
			kind = "SQLite"
		}
		text := fmt.Sprintf("%s responds in %s", kind, slowest(d.Reads).Round(10*time.Microsecond))
		if d.Fsync > 0 {
			text += fmt.Sprintf(", 99%% of fsyncs take at most %s", d.Fsync.Round(100*time.Microsecond))
		}
		list = append(list, Finding{Level: Good, Subject: subjectDatastore, Text: text})
	}
	return list
}

func checkUnresponsive(e Evidence) Finding {
	const text = "the datastore does not respond"
	d := e.Datastore
	slow := slowDisk(e, readLimit/4)
	cause := d.Err
	fault := diskFault(e)
	switch {
	case d.External():
		return problem(subjectDatastore, text, cause, "check that it is running and reachable from this machine", journal(e))
	case fault.Text != "":
		return problem(subjectDatastore, text, fault.Text, append(slices.Clone(fault.Next), componentLog(e, names.Datastore))...)
	case mostServersFail(e):
		failed := serverFailures(e)
		cause = fmt.Sprintf("%d of %d servers do not respond, so etcd has no quorum here: %s", len(failed), len(e.Servers)+1, strings.Join(failed, "; "))
		return problem(subjectDatastore, text, cause, afterLossOfQuorum(e)...)
	case d.NoLeader && len(e.Servers) > 0:
		cause = noLeader(e)
	case len(slow) > 0 && stalls(e):
		return problem(subjectDatastore, text, strings.Join(slow, "; ")+"; "+d.Err, diskActivity, "kelp check", componentLog(e, names.Datastore))
	case len(e.Load.shortages()) > 0 && strings.Contains(d.Err, "deadline"):
		return problem(subjectDatastore, text, slowCause(e)+"; "+d.Err, busyProcesses, componentLog(e, names.Datastore))
	}
	if d.Kind == config.DatastoreEtcd && len(e.Servers) > 0 {
		return problem(subjectDatastore, text, cause, componentLog(e, names.Datastore), "on the other servers, which may work without this one: kelp doctor")
	}
	if d.Kind == config.DatastoreEtcd {
		return problem(subjectDatastore, text, cause, componentLog(e, names.Datastore), "if it has other members that are permanently lost: "+resetCluster(e))
	}
	return problem(subjectDatastore, text, cause, append(repairSteps(e, health.DatastoreFault(cause)), componentLog(e, names.Datastore), command("df", "-h", e.Config.Paths().SQLite))...)
}

// diskFault returns the preflight check that found the disk of the datastore full or read-only.
func diskFault(e Evidence) Finding {
	for _, f := range e.Host {
		if f.Level == Problem && isDiskCheck(f) {
			return f
		}
	}
	return Finding{}
}

func isDiskCheck(f Finding) bool {
	return f.Subject == "data directory" || f.Subject == "datastore directory"
}

// stalls reports whether the disk is so slow that requests time out.
func stalls(e Evidence) bool {
	return e.Datastore.Fsync >= 10*slowFsync || e.Datastore.Commit >= 10*slowCommit ||
		slices.ContainsFunc(e.Host, func(f Finding) bool { return f.Subject == diskSpeed && f.Level != Good })
}

func checkAlarms(d Datastore) []Finding {
	var list []Finding
	for _, alarm := range d.Alarms {
		cause, next := "", "kelp etcd members"
		switch {
		case strings.Contains(alarm, "NOSPACE"):
			cause, next = "the database reached its quota and rejects writes", "delete objects that you do not need; kelp frees the space within a minute"
		case strings.Contains(alarm, "CORRUPT"):
			cause, next = "the data of the members differs", "kelp snapshot save, then remove the affected server and join it again"
		}
		list = append(list, problem(subjectDatastore, "etcd raised the alarm "+alarm, cause, next).follows(diskUnusable))
	}
	return list
}
