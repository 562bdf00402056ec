package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// checkKelp reports problems of the kelp process and its components.
func checkKelp(e Evidence) []Finding {
	var list []Finding
	if e.ConfigErr != "" && e.reported(health.ConfigInvalid).Code == "" {
		list = append(list, checkProblem(e, health.Problem{Code: health.ConfigInvalid, Cause: e.ConfigErr, Remedy: health.ConfigInvalid.Remedy()}))
	}
	if e.Status == nil {
		return append(list, checkStopped(e).shows(kelpDown).follows(diskUnusable))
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
		list = append(list, problem(subjectKelp, "kelp is not ready", st.Line(e.Now), "kelp status"))
	}
	if restarts, _ := strconv.Atoi(e.Unit.Restarts); restarts > 2 && e.Now.Sub(st.Started) < time.Hour {
		list = append(list, warning(subjectKelp, fmt.Sprintf("systemd restarted kelp %d times", restarts), e.Unit.Before.Cause, append(advice(e, e.Unit.Before), journal(e))...).of(e.Unit.Before))
	}
	if !slices.ContainsFunc(list, func(f Finding) bool { return f.Subject == subjectKelp }) {
		list = append(list, good(subjectKelp, "%s is up for %s, all %d components are ready", st.Version, duration.HumanDuration(e.Now.Sub(st.Started)), len(st.Components)))
	}
	return list
}

// reportedElsewhere reports whether checkVolume or checkPaths has a finding for a problem.
func reportedElsewhere(e Evidence, p health.Problem) bool {
	if p.Code == health.VolumeHidden {
		return slices.ContainsFunc(e.Volumes.List, func(s volumes.Status) bool { return s.Claim == p.Object && s.Hidden != nil })
	}
	return p.Code == health.VolumeBackupFailed || p.Code == health.PathBlocked
}

// checkProblem returns the finding for a problem of a component.
func checkProblem(e Evidence, p health.Problem) Finding {
	switch p.Code {
	case health.ConfigInvalid: // the doctor has just read the files
		return problem(subjectKelp, "the configuration is invalid", cmp.Or(e.ConfigErr, p.Cause), p.Remedy).of(p)
	case health.MachineCopied:
		return problem(subjectNodes, p.Cause, "the other one probably has a copy of the disk; it is rejected, and the registered one is not affected", p.Remedy).of(p)
	case health.ServerOutdated:
		return problem(subjectDatastore, p.Cause, "it was probably restored from a backup of the machine; writes to it do not reach this cluster", p.Remedy).of(p)
	}
	c := e.component(p.Component)
	if !c.OK() {
		return checkComponent(e, c, p).ofComponent(c).of(p)
	}
	f := problem(subjectKelp, fmt.Sprintf("component %s reports %s for %s", c.Name, p.Code, p.Object), p.Cause, advice(e, p)...)
	if p.Severity == health.Warning {
		f.Level = Warning
	}
	return f.of(p)
}

// checkComponent returns the finding for a problem of a component that is not ready.
func checkComponent(e Evidence, c supervisor.Status, p health.Problem) Finding {
	retrying := c.State == supervisor.Starting && c.HasFailed()
	if c.State == supervisor.Failing || retrying {
		retry := "kelp is retrying it"
		if left := c.NextTry.Sub(e.Now); left > 0 {
			retry = "kelp retries it in " + duration.HumanDuration(left)
		}
		text := fmt.Sprintf("component %s failed; the other components keep running", c.Name)
		return problem(subjectKelp, text, p.Cause, append(advice(e, p), retry+", or as soon as its configuration changes", componentLog(e, c.Name))...)
	}
	cause := p.Cause
	if cause == "" && c.State == supervisor.Starting {
		cause = "it has been starting for " + duration.HumanDuration(e.Now.Sub(c.Since))
	}
	next := append(advice(e, p), componentLog(e, c.Name))
	if age := e.Now.Sub(c.Since); c.State == supervisor.Degraded && age < degradedGrace {
		return warning(subjectKelp, fmt.Sprintf("component %s has been %s for %s", c.Name, c.State, duration.HumanDuration(age)), cause, next...)
	}
	return problem(subjectKelp, fmt.Sprintf("component %s is %s", c.Name, c.State), cause, next...)
}

// degradedGrace is how long a readiness probe may fail before it is a problem. A disk can be slow
// for some seconds.
const degradedGrace = 10 * time.Second

// checkStopped reports why kelp does not respond.
func checkStopped(e Evidence) Finding {
	u := e.Unit
	text := "kelp is not running"
	switch reason, waits := strings.CutPrefix(u.Status, "waiting for an address: "); {
	case waits && u.Active != "inactive" && u.Active != "failed":
		return problem(subjectKelp, "kelp is waiting for an address", reason, "ip address", "kelp starts by itself when the machine has the address").shows(addressAwaited)
	case hangs(e):
		text = "kelp does not respond on its status socket: " + e.StatusErr
	case u.Name == "":
		return problem(subjectKelp, text, "this machine has no systemd unit for kelp", "to run a server in this terminal: kelp server", "or an agent: kelp agent")
	}
	last := u.Exit
	if u.Active == "activating" && u.Running && last.Cause == "" {
		last = u.Before // it is being restarted
	}
	start := "systemctl start " + u.Name
	next := append(advice(e, last), journal(e))
	switch {
	case u.Active == "activating":
		return problem(subjectKelp, text, cmp.Or(last.Cause, "it is still starting"), next...).of(last)
	case u.Active == "failed":
		return problem(subjectKelp, text, cmp.Or(results[u.Result], last.Cause, "it exited: "+u.Result), append(next, start)...).of(last)
	case restartsItself(e):
		return problem(subjectKelp, text, "its systemd unit is active, so it is probably restarting itself, as it does when a second server joins",
			journal(e), "if that lasts for minutes: systemctl restart "+u.Name)
	case u.Active == "active":
		return problem(subjectKelp, text, "the systemd unit is active, but the process does not respond", journal(e), "systemctl restart "+u.Name)
	case last.Cause != "":
		return problem(subjectKelp, text, "it was stopped; last error: "+last.Cause, append(advice(e, last), start, journal(e))...).of(last)
	}
	return problem(subjectKelp, text, "it was stopped or never started", start, "to recover a cluster on this machine, run kelp snapshot restore before the first start")
}

// results are results of a systemd unit that say why the process ended. kelp cannot record it.
var results = map[string]string{
	"oom-kill": "the kernel killed it, because the machine or its cgroup has too little memory",
	"watchdog": "systemd killed it, because it did not respond",
}

// hangs reports whether kelp is running but does not respond.
func hangs(e Evidence) bool {
	return e.StatusErr != "" && e.StatusErr != localapi.ErrNotRunning.Error()
}

// restartsItself reports whether kelp has closed its status socket, although systemd has not stopped it.
func restartsItself(e Evidence) bool {
	return e.Status == nil && !hangs(e) && e.Unit.Active == "active"
}

// kelpState describes a kelp process without a status.
func kelpState(e Evidence) string {
	if hangs(e) {
		return "kelp is running but does not respond"
	}
	return "kelp is not running"
}

// MissingAddress returns the finding about an address that the configuration needs and the machine lacks.
func MissingAddress(err error) Finding {
	return problem("addresses", "this machine lacks an address for its node", err.Error(), "ip address").follows(addressAwaited)
}
