package doctor

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/status"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

var serverNames = []string{"main", "b", "c"}

// addRandomMachines gives the evidence three servers and the agent "other", which can have problems, be
// late, be silent or be down. It returns whether anything is wrong, and whether anything is unknown.
func addRandomMachines(r *rand.Rand, e *observe.Evidence) (wrong, unknown bool) {
	e.Cluster.Nodes = append(e.Cluster.Nodes, readyNode("b")) // c has no Node
	codes := []health.Code{health.DiskFull, health.InputIgnored, health.SnapshotOverdue, health.StandbyMissing, health.VolumeBackupFailed}
	for _, name := range slices.Concat(serverNames, []string{"other"}) {
		m := observe.Machine{Name: name, Server: name != "other", Report: observe.Report{Uptime: 3 * time.Hour}}
		mayBeSilent := name == "c" || name == "other"
		switch n := r.IntN(14); {
		case n == 0:
			m.Report.Problems = []health.Problem{health.Problem{Code: codes[r.IntN(len(codes))], Object: "shop/data"}.Complete("kubelet", noon)}
			wrong = true
		case n == 1: // one of its own checks is late
			m.Report.Problems = []health.Problem{{Code: issue.CheckFailed, Object: "machine", Severity: health.Warning}}
			unknown = true
		case n == 2 && mayBeSilent:
			m.Err = "no answer came in time"
			unknown = true
		case n == 3 && name == "c":
			m.Err = "connection refused"
			m.Unreachable = true
			wrong = true
		}
		e.Machines.List = append(e.Machines.List, m)
	}
	return wrong, unknown
}

// addRandomBackups is like addRandomMachines, for snapshots and volumes.
func addRandomBackups(r *rand.Rand, e *observe.Evidence) (wrong, unknown bool) {
	switch r.IntN(12) {
	case 0:
		e.Cluster.Snapshots[0].Spec.Created = noon.AddDate(0, 0, -3)
	case 1:
		e.Volumes.List = []volumelist.Status{{Claim: "shop/data", Unprotected: "it was never backed up"}}
	case 2:
		e.Volumes.Err = "timeout"
		return false, true
	case 3:
		e.Cluster.Errs = map[string]string{"snapshots": "timeout"}
		return false, true
	default:
		return false, false
	}
	return true, false
}

// seenFrom returns the evidence that a command collects on one of the servers.
func seenFrom(e observe.Evidence, server observe.Machine) observe.Evidence {
	e.Config.Node.Name = server.Name
	e.Status = new(*e.Status)
	e.Status.Problems = slices.DeleteFunc(slices.Clone(server.Report.Problems), func(p health.Problem) bool { return p.Component == "" })
	return e
}

// alertsOf returns the alerts of a server, and whether one of them would stop the heartbeat.
func alertsOf(e observe.Evidence) (keys []string, hasError bool) {
	e.Status = nil // the sender has only reports
	s := surveyOf(e)
	s.Reported[""] = s.Problems
	for machine, problems := range s.Reported {
		for _, p := range problems {
			keys = append(keys, fmt.Sprint(machine, p.Code, p.Object, p.Severity))
			hasError = hasError || p.Severity == health.Error
		}
	}
	slices.Sort(keys)
	return keys, hasError
}

func TestAllServersConcludeTheSame(t *testing.T) {
	t.Parallel()
	well := 0
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 1))
		e := healthy()
		brokenApplications := seed%2 == 0
		if brokenApplications {
			e = randomState(r)
		}
		machineWrong, machineUnknown := addRandomMachines(r, &e)
		backupWrong, backupUnknown := addRandomBackups(r, &e)
		wrong := machineWrong || backupWrong
		unknown := machineUnknown || backupUnknown

		var first string
		for _, server := range e.Machines.Servers() {
			if server.Err != "" {
				continue
			}
			own := seenFrom(e, server)
			line, _, _ := strings.Cut(status.Of(judge.Of(own)).Conclusion(), "; unprotected: ")
			report := Diagnose(own)
			alerts, hasError := alertsOf(own)
			said := fmt.Sprint(line, alerts, report.Count(issue.Problem) > 0)
			first = cmp.Or(first, said)
			concerns, isConcerned := strings.CutSuffix(line, "; run kelp doctor")
			needsAttention := strings.HasPrefix(line, "needs attention")
			for fault, found := range map[string]bool{
				"another server says " + first:       said != first,
				"a fault is not in the last line":    wrong && !needsAttention,
				"silence counts as health":           unknown && !isConcerned,
				"silence counts as a fault":          !brokenApplications && !wrong && needsAttention,
				"a healthy cluster is not well":      !brokenApplications && !wrong && !unknown && line != "all is well",
				"no alert would be sent":             (wrong || unknown) && len(alerts) == 0,
				"status omits an alert":              len(alerts) > 0 && !isConcerned,
				"only the heartbeat sees an error":   hasError && (!needsAttention || report.Count(issue.Problem) == 0),
				"the doctor ends with another line":  isConcerned && !strings.HasSuffix(printed(t, report), concerns+"\n"),
				"the doctor has no finding about it": isConcerned && report.Summary() == "no problems found",
			} {
				if found {
					t.Fatalf("seed %d on %s: %s\n%s\n%s", seed, server.Name, fault, said, printed(t, report))
				}
			}
			if !isConcerned {
				well++
			}
		}
	}
	if well == 0 {
		t.Error("no state was well")
	}
}

func TestAgentDoesNotSpeakForBackups(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Machines.List = []observe.Machine{{Name: "agent", Report: observe.Report{Problems: []health.Problem{{Code: health.SnapshotOverdue}}}}}
	if got := judge.Of(e).Verdicts.Concerns(); got != "needs attention: 1 node with problems" {
		t.Errorf("got %q", got)
	}
}
