package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/health"
)

// stalledWrite is a duration of a write that a busy CPU does not explain.
const stalledWrite = 250 * time.Millisecond

// stalledRoundTrip is a median round trip between servers that a busy CPU does not explain.
const stalledRoundTrip = 100 * time.Millisecond

// slowDisk returns the measurements that show a disk that is slow enough to explain a delay. A request
// needs a few writes.
func slowDisk(e observe.Evidence, delay time.Duration) []string {
	var causes []string
	for _, m := range []struct {
		what        string
		took, limit time.Duration
	}{{"fsyncs", e.Datastore.Fsync, slowFsync}, {"commits", e.Datastore.Commit, slowCommit}} {
		if m.took > m.limit && m.took >= min(delay/10, stalledWrite) && (m.took >= stalledWrite || trustsTimes(e)) {
			causes = append(causes, fmt.Sprintf("the disk is slow: 1%% of etcd's %s take over %s, and the recommended limit is %s", m.what, m.took.Round(100*time.Microsecond), m.limit))
		}
	}
	for _, f := range e.Host {
		isOnlyMeasure := delay == 0 && trustsTimes(e)
		explains := diskHangs(f) || e.Load.WaitsForDisk() || isOnlyMeasure
		if f.Subject == issue.SubjectDiskSpeed && f.Level == issue.Warning && explains && len(causes) == 0 {
			causes = append(causes, "the disk is slow: "+f.Text)
		}
	}
	return causes
}

// trustsTimes reports whether the duration of a write is that of the disk, and not a wait for the CPU.
func trustsTimes(e observe.Evidence) bool {
	return len(e.Load.Shortages()) == 0 || e.Load.WaitsForDisk()
}

// diskHangs reports whether a write of the preflight check did not finish.
func diskHangs(f issue.Issue) bool {
	return f.Subject == issue.SubjectDiskSpeed && f.Code == health.DiskFailing
}

// checkLatency reports a datastore that responds slowly. One slow moment is not a problem.
func checkLatency(e observe.Evidence) []issue.Issue {
	d := e.Datastore
	var delay time.Duration
	if read := observe.Slowest(d.Reads); read > observe.SlowRead {
		delay = read
	}
	causes, next := slowDisk(e, delay), []string{"kelp check"}
	if len(causes) > 0 {
		next = []string{suggest.DiskActivity, "kelp check"}
	}
	slowWithoutLoad := d.RoundTrip > slowRoundTrip && len(e.Load.Shortages()) == 0
	if d.RoundTrip >= stalledRoundTrip || slowWithoutLoad {
		causes = append(causes, fmt.Sprintf("the network between servers is slow: a round trip takes %s", d.RoundTrip.Round(time.Millisecond)))
	}
	cause := strings.Join(causes, "; ")
	var list []issue.Issue
	switch {
	case delay > 0:
		all := strings.Join(slices.Concat(causes, e.Load.Shortages()), "; ")
		list = append(list, issue.NewWarning(issue.SubjectDatastore, fmt.Sprintf("the datastore is slow: a read takes %s", delay.Round(time.Millisecond)), cmp.Or(all, observe.SlowCause(e)), append(next, suggest.BusyProcesses)...))
	case cause != "":
		list = append(list, issue.NewWarning(issue.SubjectDatastore, "the datastore is slower than recommended", cause, next...))
	}
	if d.LeaderChanges > manyLeaderChanges {
		list = append(list, issue.NewWarning(issue.SubjectDatastore, fmt.Sprintf("the etcd leader changed %d times since this server started", d.LeaderChanges),
			cause, "kelp etcd members", suggest.ComponentLog(e, names.Datastore)))
	}
	return list
}

// WithoutFalseDiskSpeed replaces a warning about the speed of the disk that was measured on a machine
// without free CPU or memory.
func WithoutFalseDiskSpeed(e observe.Evidence, list []issue.Issue) []issue.Issue {
	for i, f := range list {
		if f.Subject == issue.SubjectDiskSpeed && f.Level == issue.Warning && !diskHangs(f) && !trustsTimes(e) {
			list[i] = issue.NewUnknown(issue.SubjectDiskSpeed, "not measured reliably, because "+e.Load.Shortages()[0])
		}
	}
	return list
}
