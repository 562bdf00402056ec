package updates

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
)

// attemptsInAWeek lets each upgrade fail, and returns the times of the requests and the last summary.
func attemptsInAWeek(from time.Time, fail func(*apis.UpgradeStatus, *restartreport.Left)) (times []string, summary string) {
	f := withDuePatch()
	var s State
	for f.Now = from; f.Now.Before(start.Add(7 * day)); f.Now = f.Now.Add(5 * time.Minute) {
		f.Catalog.Tried = f.Now
		spec := Plan(&s, f).Create
		if spec == nil {
			continue
		}
		times = append(times, f.Now.Format("Mon 15:04"))
		u := apis.Upgrade{Spec: *spec}
		u.UID = types.UID(f.Now.String())
		u.CreationTimestamp.Time = f.Now
		u.Status = apis.UpgradeStatus{Phase: apis.Failed, Reason: apis.ReasonApplications, TakeBack: &apis.TakeBack{Result: apis.Cured}}
		left := restartreport.Left{Version: spec.Version, ByUpgrade: true}
		fail(&u.Status, &left)
		f.Upgrades = []apis.Upgrade{u}
		f.Nodes[0].Report.Left = []restartreport.Left{left}
	}
	return times, strings.Join(s.Summary.Lines(f.Now), "\n")
}

func TestPatchGetsOneMoreAttemptAtAnotherTime(t *testing.T) {
	t.Parallel()
	type status = apis.UpgradeStatus
	type left = restartreport.Left
	for name, c := range map[string]struct {
		from  time.Time
		fail  func(*status, *left)
		times string
	}{
		"a site fails":       {start, func(*status, *left) {}, "Mon 03:00, Tue 03:45"},
		"late in the window": {start.Add(90 * time.Minute), func(*status, *left) {}, "Mon 04:30, Tue 03:00"},
		"it stays broken":    {start, func(s *status, _ *left) { s.TakeBack.Result = apis.NotCured }, "Mon 03:00, Tue 03:45"},
		"a site is exposed":  {start, func(s *status, _ *left) { s.Gate = &apis.Gate{Exposed: true} }, "Mon 03:00"},
		"a node has kept it": {start, func(s *status, _ *left) { s.TakeBack.Result = apis.Incomplete }, "Mon 03:00"},
		"kelp did not start": {start, func(_ *status, l *left) { l.ByUpgrade = false }, "Mon 03:00"},
	} {
		times, summary := attemptsInAWeek(c.from, c.fail)
		if got := strings.Join(times, ", "); got != c.times {
			t.Errorf("%s: the requests began at %s, want %s", name, got, c.times)
		}
		if !strings.Contains(summary, "does not try it again; to install it, run on a server: kelp upgrade --cluster") {
			t.Errorf("%s: the summary lacks the blocked patch or its command:\n%s", name, summary)
		}
	}
}

func TestSummaryAnnouncesTheSecondAttempt(t *testing.T) {
	t.Parallel()
	_, summary := attemptsInAWeek(start.Add(6*day), func(*apis.UpgradeStatus, *restartreport.Left) {})
	if !strings.Contains(summary, "kelp tries it once more") {
		t.Errorf("the summary is:\n%s", summary)
	}
}

// afterFirstAttempt returns the morning after a patch was taken back at a time of day.
func afterFirstAttempt(failure time.Duration) (State, Facts) {
	f := withDuePatch()
	var s State
	u := apis.Upgrade{Spec: *Plan(&s, f).Create}
	u.UID = "first"
	u.CreationTimestamp.Time = start
	u.Status = apis.UpgradeStatus{Phase: apis.Failed, Reason: apis.ReasonApplications, TakeBack: &apis.TakeBack{Result: apis.Cured}}
	u.Status.Nodes = []apis.UpgradeNode{{Name: "one", Started: new(metav1.NewTime(start.Add(failure)))}}
	f.Upgrades = []apis.Upgrade{u}
	f.Now = start.Add(failure)
	Plan(&s, f)
	f.Now = start.Add(day)
	return s, f
}

func TestSecondAttemptThatWaitsUntilTheTimeOfTheFailureBeginsLater(t *testing.T) {
	t.Parallel()
	s, f := afterFirstAttempt(time.Hour)
	var steps []string
	for ; f.Now.Before(start.Add(day + 2*time.Hour)); f.Now = f.Now.Add(5 * time.Minute) {
		f.Catalog.Tried = f.Now
		switch d := Plan(&s, f); {
		case d.Create != nil: // a Job holds it
			steps = append(steps, f.Now.Format("create 15:04"))
			f.Upgrades = append(f.Upgrades, apis.Upgrade{Spec: *d.Create})
		case d.Delete != nil:
			steps = append(steps, f.Now.Format("delete 15:04"))
			f.Upgrades = f.Upgrades[:1]
		}
	}
	if got := strings.Join(steps, ", "); got != "create 03:00, delete 03:20, create 04:45" {
		t.Errorf("the steps are: %s", got)
	}
}

func TestRebootThatKeepsFailingDoesNotStarveTheSecondAttempt(t *testing.T) {
	t.Parallel()
	s, f := afterFirstAttempt(0)
	f.Nodes[0].Report.NeedsReboot = true
	var requests []string
	for ; f.Now.Before(start.Add(day + 3*time.Hour)); f.Now = f.Now.Add(5 * time.Minute) {
		f.Catalog.Tried = f.Now
		if spec := Plan(&s, f).Create; spec != nil {
			requests = append(requests, f.Now.Format("15:04 ")+string(spec.Action)+spec.Version)
			u := apis.Upgrade{Spec: *spec, Status: apis.UpgradeStatus{Phase: apis.Failed}}
			u.UID = types.UID(f.Now.String())
			f.Upgrades = append(f.Upgrades, u)
		}
	}
	if got := strings.Join(requests, ", "); got != "03:00 "+string(apis.Reboot)+", 03:45 v1.37.3+kelp2" {
		t.Errorf("the requests are: %s", got)
	}
}
