package updates

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

const day = 24 * time.Hour

// start is in the default window.
var start = time.Date(2027, 1, 4, 3, 0, 0, 0, time.UTC)

func patch(number int, date time.Time) releases.Release {
	r := releases.Built(fmt.Sprint("v1.37.3+kelp", number))
	r.Date = date
	r.URL = "https://kelp.example/" + r.Version
	r.Checksums = map[string]string{"amd64": strings.Repeat("1", 64)}
	return r
}

// withDuePatch returns a single server that may install and reboot.
func withDuePatch() Facts {
	f := Facts{Now: start, Leading: day, Settings: config.Default().Updates, Own: patch(1, start), Servers: 1, Heartbeat: true}
	f.Settings.Install = true
	f.Settings.Reboot = true
	f.Nodes = []Node{{Name: "one", Server: true, Ready: true, Version: f.Own.Version}}
	f.Nodes[0].Report.Line = f.Own.Line()
	list := releases.List{Expires: start.Add(90 * day), Releases: []releases.Release{patch(2, start.Add(-8*day))}}
	f.Catalog = Catalog{Source: Source{URL: "https://kelp.example/list"}, Tried: start, List: list}
	return f
}

func TestPlannerSaysWhyItDoesNothing(t *testing.T) {
	t.Parallel()
	if d := Plan(&State{}, withDuePatch()); d.Create == nil || !d.Create.Gated() {
		t.Fatalf("the decision is %+v", d)
	}
	onlyReboot := func(f *Facts) {
		f.Settings.Install = false
		f.Nodes[0].Report.NeedsReboot = true
	}
	for want, change := range map[string]func(*Facts, *releases.Release){
		"updates.install is not set; to install it, run": func(f *Facts, _ *releases.Release) { f.Settings = config.Default().Updates },
		"in a window after Mon 2027-01-11":               func(_ *Facts, r *releases.Release) { r.Date = start },
		"no newer release":                               func(_ *Facts, r *releases.Release) { r.Withdrawn = true },
		"could not take it back":                         func(_ *Facts, r *releases.Release) { r.Format++ },
		"etcd v9.0":                                      func(_ *Facts, r *releases.Release) { r.Etcd = "9.0.0" },
		"could not check whether it removes APIs":        func(_ *Facts, r *releases.Release) { r.Version = "v1.38.0+kelp1" },
		"installs nothing: the list":                     func(f *Facts, _ *releases.Release) { f.Catalog.List.Expires = start },
		"from a package":                                 func(f *Facts, _ *releases.Release) { f.Nodes[0].Report.Packaged = true },
		"witness has no Node":                            func(f *Facts, _ *releases.Release) { f.WithoutNode = []string{"witness"} },
		"node one is not ready":                          func(f *Facts, _ *releases.Release) { f.Nodes[0].Ready = false },
		"reboots: Tue 2027-01-05 03:00":                  func(f *Facts, _ *releases.Release) { f.Now = start.Add(4 * time.Hour) },
		"kelp2 needs a person": func(f *Facts, r *releases.Release) {
			r.Manual = true
			f.Catalog.List.Releases = append(f.Catalog.List.Releases, patch(3, r.Date))
		},
		"it has no binary for arm64": func(f *Facts, _ *releases.Release) { f.Nodes[0].Architecture = "arm64" },
		"kelp2 needs a person: read": func(f *Facts, r *releases.Release) { // a mirror has deleted its files
			r.Manual = true
			f.Catalog.Drafts = []string{r.Version}
			f.Catalog.List.Releases = append(f.Catalog.List.Releases, patch(3, r.Date))
		},
		"does not try it again": func(f *Facts, r *releases.Release) { // a restore has lost the state
			f.Nodes[0].Report.Left = []restartreport.Left{{Version: r.Version, ByUpgrade: true}}
		},
		"only with alerts.heartbeat": func(f *Facts, _ *releases.Release) {
			onlyReboot(f)
			f.Heartbeat = false
		},
		"has failed after a reboot": func(f *Facts, _ *releases.Release) {
			onlyReboot(f)
			f.Upgrades = []apis.Upgrade{{Spec: apis.UpgradeSpec{Action: apis.Reboot, Unattended: true}, Status: apis.UpgradeStatus{Phase: apis.Failed, Reason: apis.ReasonApplications}}}
		},
	} {
		f := withDuePatch()
		change(&f, &f.Catalog.List.Releases[0])
		var s State
		d := Plan(&s, f)
		if got := strings.Join(s.Summary.Lines(f.Now), "\n"); d.Create != nil || !strings.Contains(got, want) {
			t.Errorf("it requests %+v, and says:\n%s\nwant %q", d.Create, got, want)
		}
	}
}

func TestTwoBlockedWeeksAreAnAlert(t *testing.T) {
	t.Parallel()
	f := withDuePatch()
	f.EtcdProblem = "two does not respond"
	var s State
	for days := range 16 {
		f.Now = start.AddDate(0, 0, days)
		f.Catalog.Tried = f.Now
		Plan(&s, f)
		if err := s.problems(f); strings.Contains(fmt.Sprint(err), f.EtcdProblem) != (days >= 14) {
			t.Errorf("after %d days, the problem is %v", days, err)
		}
	}
}

func TestPausedUpgradeContinuesUnlessWithdrawn(t *testing.T) {
	t.Parallel()
	f := withDuePatch()
	var s State
	f.Upgrades = []apis.Upgrade{{Spec: *Plan(&s, f).Create}}
	f.Upgrades[0].Status.Nodes = []apis.UpgradeNode{{Name: "two", State: apis.Done, Started: new(metav1.NewTime(start))}}
	f.Now = start.Add(day)
	if d := Plan(&s, f); d != (Decision{}) {
		t.Errorf("with yesterday's list, the decision is %+v", d)
	}
	f.Catalog.Tried = f.Now
	if d := Plan(&s, f); d.Update == nil || !d.Update.Spec.StartBefore.After(f.Now) {
		t.Errorf("in the next window, the decision is %+v", d)
	}
	f.Catalog.List.Releases[0].Withdrawn = true
	if d := Plan(&s, f); d.Update == nil || d.Update.Spec.Abort == "" {
		t.Errorf("after a withdrawal, the decision is %+v", d)
	}
}

func TestWaitingRequestFollowsTheSettings(t *testing.T) {
	t.Parallel()
	waiting := func() (*State, Facts) {
		f := withDuePatch()
		s := &State{}
		f.Upgrades = []apis.Upgrade{{Spec: *Plan(s, f).Create}}
		f.Now = start.Add(time.Minute)
		return s, f
	}
	s, f := waiting()
	f.Settings.Window = "0 12 * * *"
	if d := Plan(s, f); d.Update == nil || d.Update.Spec.StartBefore.After(f.Now) {
		t.Errorf("after a move of the window, the decision is %+v", d)
	}
	s, f = waiting()
	f.Settings.Delay = config.Period(30 * day)
	if d := Plan(s, f); d.Delete == nil {
		t.Errorf("with a longer delay, the decision is %+v", d)
	}
}

func TestDeletedUpgradeIsNotRepeated(t *testing.T) {
	t.Parallel()
	f := withDuePatch()
	var s State
	f.Upgrades = []apis.Upgrade{{Spec: *Plan(&s, f).Create}}
	Plan(&s, f)
	f.Upgrades = nil
	f.Now = start.Add(day)
	f.Catalog.Tried = f.Now
	if d := Plan(&s, f); d.Create != nil || s.Notices[len(s.Notices)-1].Code != noticeCancelled {
		t.Errorf("it requests %+v, and tells %+v", d.Create, s.Notices)
	}
}

func TestNodeThatCannotRebootGoesLast(t *testing.T) {
	t.Parallel()
	f := withDuePatch()
	f.Nodes[0].Report.NeedsReboot = true
	f.Nodes = append(f.Nodes, Node{Name: "two", Report: f.Nodes[0].Report})
	status := apis.UpgradeStatus{Phase: apis.Failed, Nodes: []apis.UpgradeNode{{Name: "one", State: apis.Failed}, {Name: "two"}}}
	f.Upgrades = []apis.Upgrade{{Spec: apis.UpgradeSpec{Action: apis.Reboot, Unattended: true}, Status: status}}
	if got := strings.Join(f.reboots(), " "); got != "two one" {
		t.Errorf("the order is %s", got)
	}
}

func TestNewAttemptDropsTheObstacleAndKeepsItsTime(t *testing.T) {
	t.Parallel()
	var s State
	f := withDuePatch()
	f.Nodes[0].Ready = false
	Plan(&s, f)
	f.Nodes[0].Ready = true
	f.Now = start.Add(time.Minute)
	d := Plan(&s, f)
	if task := s.Summary.Install; d.Create == nil || strings.Contains(task.Blocked, "not ready") || !task.Since.Equal(start) {
		t.Errorf("the decision is %+v, and the task %+v", d, task)
	}
}
