package doctor

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// checkKelp reports problems of the kelp process and its components.
func checkKelp(e Evidence) []Finding {
	var list []Finding
	if e.ConfigErr != "" {
		list = append(list, problem(subjectKelp, "the configuration is invalid", e.ConfigErr, "correct it; kelp config show prints the settings in effect"))
	}
	if e.Status == nil {
		return append(list, checkStopped(e).shows(kelpDown).follows(diskUnusable))
	}
	st := *e.Status
	for _, c := range st.Components {
		if !c.OK() && c.State != supervisor.Waiting {
			list = append(list, checkComponent(e, c).ofComponent(c))
		}
	}
	if len(list) == 0 && !st.Ready {
		list = append(list, problem(subjectKelp, "kelp is not ready", st.Line(e.Now), "kelp status"))
	}
	if restarts, _ := strconv.Atoi(e.Unit.Restarts); restarts > 2 && e.Now.Sub(st.Started) < time.Hour {
		list = append(list, warning(subjectKelp, fmt.Sprintf("systemd restarted kelp %d times", restarts), e.Unit.Before.cause(), append(advice(e, e.Unit.Before), journal(e))...))
	}
	if len(list) == 0 {
		list = append(list, good(subjectKelp, "%s is up for %s, all %d components are ready", st.Version, duration.HumanDuration(e.Now.Sub(st.Started)), len(st.Components)))
	}
	return list
}

func checkComponent(e Evidence, c supervisor.Status) Finding {
	if c.State == supervisor.Failing || c.State == supervisor.Starting && c.Failure != "" {
		retry := "kelp is retrying it"
		if left := c.NextTry.Sub(e.Now); left > 0 {
			retry = "kelp retries it in " + duration.HumanDuration(left)
		}
		text := fmt.Sprintf("component %s failed; the other components keep running", c.Name)
		return problem(subjectKelp, text, cmp.Or(c.Failure, c.LastError), retry+", or as soon as its configuration changes", componentLog(e, c.Name))
	}
	cause := c.LastError
	if cause == "" && c.State == supervisor.Starting {
		cause = "it has been starting for " + duration.HumanDuration(e.Now.Sub(c.Since))
	}
	next := append(diskRemedies(e, cause), componentLog(e, c.Name))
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
		return problem(subjectKelp, text, "this machine has no systemd unit for kelp", "start it with kelp server or kelp agent")
	}
	last := u.Run
	if u.Active == "activating" && last.cause() == "" {
		last = u.Before // it is being restarted
	}
	start := "systemctl start " + u.Name
	next := append(advice(e, last), journal(e))
	switch {
	case u.Active == "activating":
		return problem(subjectKelp, text, cmp.Or(last.cause(), "it is still starting"), next...)
	case u.Active == "failed":
		return problem(subjectKelp, text, cmp.Or(results[u.Result], last.cause(), "it exited: "+u.Result), append(next, start)...)
	case u.Active == "active":
		return problem(subjectKelp, text, "the systemd unit is active, but the process does not respond", journal(e), "systemctl restart "+u.Name)
	case len(last.Errors) > 0:
		return problem(subjectKelp, text, "it was stopped; last error: "+last.cause(), append(advice(e, last), start, journal(e))...)
	}
	return problem(subjectKelp, text, "it was stopped or never started", start)
}

// results are results of a systemd unit that say why the process ended. The log cannot say it.
var results = map[string]string{
	"oom-kill": "the kernel killed it, because the machine or its cgroup has too little memory",
	"watchdog": "systemd killed it, because it did not respond",
}

// advice returns how to solve the last error of a run.
func advice(e Evidence, r Run) []string {
	next := remedies(e, r.cause()+" "+r.Advice)
	if next == nil && r.Advice != "" {
		return []string{r.Advice}
	}
	return next
}

// hangs reports whether kelp is running but does not respond.
func hangs(e Evidence) bool {
	return e.StatusErr != "" && e.StatusErr != localapi.ErrNotRunning.Error()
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
