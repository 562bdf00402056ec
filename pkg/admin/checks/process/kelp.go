package process

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// Check reports problems of the kelp process and its components.
func Check(e observe.Evidence) []issue.Issue {
	var list []issue.Issue
	if e.ConfigErr != "" && e.Reported(health.ConfigInvalid).Code == "" {
		list = append(list, checkProblem(e, health.Problem{Code: health.ConfigInvalid, Cause: e.ConfigErr, Remedy: health.ConfigInvalid.Remedy()}))
	}
	if e.Status == nil {
		return append(list, checkStopped(e).Shows(issue.KelpDown).Follows(issue.DiskUnusable))
	}
	st := *e.Status
	for _, c := range st.Components {
		problems := slices.DeleteFunc(slices.Clone(st.Problems), func(p health.Problem) bool { return p.Component != c.Name })
		if len(problems) == 0 && !c.OK() && c.State != supervisor.Waiting { // it starts or stops
			problems = append(problems, c.InferProblem())
		}
		for _, p := range problems {
			if !reportedElsewhere(e, p) {
				list = append(list, checkProblem(e, p))
			}
		}
	}
	if len(list) == 0 && !st.Ready {
		list = append(list, issue.NewProblem(issue.SubjectKelp, "kelp is not ready", st.Line(e.Now), "kelp status"))
	}
	if restarts, _ := strconv.Atoi(e.Unit.Restarts); restarts > 2 && e.Now.Sub(st.Started) < time.Hour {
		list = append(list, issue.NewWarning(issue.SubjectKelp, fmt.Sprintf("systemd restarted kelp %d times", restarts), e.Unit.Before.Cause, append(suggest.ForProblem(e, e.Unit.Before), suggest.Journal(e))...).Of(e.Unit.Before))
	}
	if !slices.ContainsFunc(list, func(f issue.Issue) bool { return f.Subject == issue.SubjectKelp }) {
		list = append(list, issue.NewGood(issue.SubjectKelp, "%s is up for %s, all %d components are ready", st.Version, duration.HumanDuration(e.Now.Sub(st.Started)), len(st.Components)))
	}
	return list
}

// reportedElsewhere reports whether the checks of disks, volumes, snapshots or paths have a problem, too.
func reportedElsewhere(e observe.Evidence, p health.Problem) bool {
	endsReadiness := !e.Component(p.Component).OK() && p.Code != health.SnapshotOverdue && p.Code != health.SnapshotIncomplete
	ofSnapshots := backups.Describes(e, p) && !endsReadiness
	return ofSnapshots || nodes.IsOfDisk(p) || nodes.OfListedVolume(e, p.Code, p.Object) || p.Code == health.PathBlocked
}

// checkProblem returns the finding for a problem of a component.
func checkProblem(e observe.Evidence, p health.Problem) issue.Issue {
	switch p.Code {
	case health.ConfigInvalid: // the doctor has just read the files
		return issue.NewProblem(issue.SubjectKelp, "the configuration is invalid", cmp.Or(e.ConfigErr, p.Cause), p.Remedy).Of(p)
	case health.MachineCopied:
		return issue.NewProblem(issue.SubjectNodes, p.Cause, "the other machine probably has a copy of the disk; kelp rejects it, and the registered machine is not affected", p.Remedy).Of(p)
	case health.ServerOutdated:
		return issue.NewProblem(issue.SubjectDatastore, p.Cause, "it was probably restored from a backup of the machine; writes to it do not reach this cluster", p.Remedy).Of(p)
	}
	c := e.Component(p.Component)
	if !c.OK() && p.Code == health.SnapshotFailed {
		return ofComponent(checkComponent(e, c, p), c).Of(p).Follows(issue.DirectoryHangs(e.Config.SnapshotDir()))
	}
	if !c.OK() {
		return ofComponent(checkComponent(e, c, p), c).Of(p)
	}
	f := nodes.Describe(issue.FromProblem(p), "", "component "+c.Name)
	f.Subject = issue.SubjectKelp
	f.Next = suggest.ForProblem(e, p)
	return f
}

// checkComponent returns the finding for a problem of a component that is not ready.
func checkComponent(e observe.Evidence, c supervisor.Status, p health.Problem) issue.Issue {
	retrying := c.State == supervisor.Starting && c.HasFailed()
	if c.State == supervisor.Failing || retrying {
		retry := "kelp is retrying it"
		if left := c.NextTry.Sub(e.Now); left > 0 {
			retry = "kelp retries it in " + duration.HumanDuration(left) + ", or as soon as its configuration changes"
		}
		text := fmt.Sprintf("component %s failed; the other components keep running", c.Name)
		return issue.NewProblem(issue.SubjectKelp, text, p.Cause, append(suggest.ForProblem(e, p), retry, suggest.ComponentLog(e, c.Name))...)
	}
	cause := p.Cause
	if cause == "" && c.State == supervisor.Starting {
		cause = "it has been starting for " + duration.HumanDuration(e.Now.Sub(c.Since))
	}
	next := append(suggest.ForProblem(e, p), suggest.ComponentLog(e, c.Name))
	if age := e.Now.Sub(c.Since); c.State == supervisor.Degraded && age < degradedGrace {
		return issue.NewWarning(issue.SubjectKelp, fmt.Sprintf("component %s has been %s for %s", c.Name, c.State, duration.HumanDuration(age)), cause, next...)
	}
	return issue.NewProblem(issue.SubjectKelp, fmt.Sprintf("component %s is %s", c.Name, c.State), cause, next...)
}

// degradedGrace is how long a readiness probe may fail before it is a problem. A disk can be slow
// for some seconds.
const degradedGrace = 10 * time.Second

// checkStopped reports why kelp does not respond.
func checkStopped(e observe.Evidence) issue.Issue {
	u := e.Unit
	text := "kelp is not running"
	switch {
	case u.AwaitedAddress != "":
		return issue.NewProblem(issue.SubjectKelp, "kelp is waiting for an address", u.AwaitedAddress, "ip address", "kelp starts by itself when the machine has the address").Shows(issue.AddressAwaited)
	case observe.Hangs(e):
		text = "kelp does not respond on its status socket: " + e.StatusErr
	case u.Name == "":
		return issue.NewProblem(issue.SubjectKelp, text, "this machine has no systemd unit for kelp", "to run a server in this terminal: kelp server", "or an agent: kelp agent")
	}
	last := u.Exit
	if u.Active == "activating" && u.Running && last.Cause == "" {
		last = u.Before // it is being restarted
	}
	start := "systemctl start " + u.Name
	next := append(suggest.ForProblem(e, last), suggest.Journal(e))
	switch {
	case u.Active == "activating":
		return issue.NewProblem(issue.SubjectKelp, text, cmp.Or(last.Cause, "it is still starting"), next...).Of(last)
	case u.Active == "failed":
		return issue.NewProblem(issue.SubjectKelp, text, cmp.Or(results[u.Result], last.Cause, "it exited: "+u.Result), append(next, start)...).Of(last)
	case observe.RestartsItself(e):
		return issue.NewProblem(issue.SubjectKelp, text, "its systemd unit is active, so it is probably restarting itself, as it does when a second server joins",
			suggest.Journal(e), "if that lasts for minutes: systemctl restart "+u.Name)
	case u.Active == "active":
		causes := append([]string{"the systemd unit is active, but the process does not respond"}, e.Load.Shortages()...)
		return issue.NewProblem(issue.SubjectKelp, text, strings.Join(causes, "; "), suggest.Journal(e), "systemctl restart "+u.Name)
	case last.Cause != "":
		return issue.NewProblem(issue.SubjectKelp, text, "it was stopped; last error: "+last.Cause, append(suggest.ForProblem(e, last), start, suggest.Journal(e))...).Of(last)
	}
	return issue.NewProblem(issue.SubjectKelp, text, "it was stopped or never started", start, "to recover a cluster on this machine, run kelp snapshot restore before the first start")
}

// results are results of a systemd unit that say why the process ended. kelp cannot record it.
var results = map[string]string{
	"oom-kill": "the kernel killed it, because the machine or its cgroup has too little memory",
	"watchdog": "systemd killed it, because it did not respond",
}

// MissingAddress returns the finding about an address that the configuration needs and the machine lacks.
func MissingAddress(err error) issue.Issue {
	return issue.NewProblem("addresses", "this machine lacks an address for its node", err.Error(), "ip address").Follows(issue.AddressAwaited)
}
