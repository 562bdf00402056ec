package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/apis"
)

const allNodes, allNodesAndBack = "s1 s2 s3 a1", "s1 s2 s3 a1 -a1 -s1 -s2 -s3"

// inFinalCheck returns a fault that lasts for some time after the beginning of the check of the rollout.
func inFinalCheck(from, to time.Duration, fault func(*Look)) func(*world, *Look) {
	return func(w *world, l *Look) {
		g := w.Status.Gate
		if g.Trial != apis.TrialPassed || w.Status.TakeBack != nil {
			return
		}
		if age := w.Now.Sub(g.Check.Since.Time); age >= from && age < to {
			fault(l)
		}
	}
}

// statusChange returns a site whose status changes when s1 has the new version.
func statusChange(before, after int) func(*world, *Look) {
	return func(w *world, l *Look) {
		l.Applications[request].Status = before
		if w.runs("s1", "v2") {
			l.Applications[request].Status = after
		}
	}
}

// stopQuickWorkload stops a workload without a startup probe.
func stopQuickWorkload(l *Look) {
	stopDatabase(l)
	l.Applications[database].StartTime = 0
}

// The table is that of the manual.
func TestGateComparesStatuses(t *testing.T) {
	t.Parallel()
	after := []int{204, 301, 401, 403, 404, 429}
	for before, results := range map[int]string{
		200: "pass fail fail fail fail pass",
		302: "fail pass fail fail fail pass",
		401: "open open pass fail fail pass",
		403: "open open fail pass fail pass",
		400: "pass pass fail fail pass pass",
		429: "pass pass pass pass pass pass",
	} {
		for i, want := range strings.Fields(results) {
			w := newWorld(t, gatedUpgrade)
			w.disturb = statusChange(before, after[i])
			w.finish()
			got := "pass"
			if w.Status.Phase == apis.Failed {
				got = "fail"
			}
			if w.Status.Gate.Exposed {
				got = "open"
			}
			if got != want {
				t.Errorf("from %d to %d: %s, want %s: %s", before, after[i], got, want, w.Status.Message)
			}
		}
	}
}

func TestOnlyTheOwnerMayRemoveALogin(t *testing.T) {
	t.Parallel()
	w := newWorld(t, gatedUpgrade)
	w.disturb = func(w *world, l *Look) {
		statusChange(401, 200)(w, l)
		once("s1", func(l *Look) { l.Applications[request].Revision = "2" })(w, l)
	}
	w.expect(allNodes, "Done")

	w = newWorld(t, gatedUpgrade)
	w.disturb = func(w *world, l *Look) {
		statusChange(302, 200)(w, l)
		l.Applications[request].ToLogin = !w.runs("s1", "v2")
	}
	w.expect("s1 -s1", "answers 200 instead of 302, so it is open to visitors without a login")

	w = newWorld(t, gatedUpgrade)
	w.disturb = func(w *world, l *Look) {
		statusChange(401, 200)(w, l)
		if w.runs("s1", "v2") && w.sent["https://shop/"] > 5 {
			l.Applications[request].Status = 429
		}
	}
	w.expect("s1 -s1", "answered without a login, and now limits the rate of requests")
}

func TestRedirectOfTheApplicationIsNoLogin(t *testing.T) {
	t.Parallel()
	w := newWorld(t, gatedUpgrade)
	w.disturb = func(w *world, l *Look) {
		statusChange(302, 302)(w, l)
		l.Applications[request].ToLogin = !w.runs("s1", "v2")
	}
	w.expect("s1 -s1", "asked for a login, and now answers 302 with a redirect that leads to no login")
	if !w.Status.Gate.Exposed {
		t.Error("the patch would get a second attempt")
	}
}

func TestSiteThatIsOpenWithBothVersionsDoesNotCondemnThePatch(t *testing.T) {
	t.Parallel()
	w := newWorld(t, gatedUpgrade)
	isOpen := false
	w.disturb = func(w *world, l *Look) {
		isOpen = isOpen || w.runs("s1", "v2")
		l.Applications[request].Status = 401
		if isOpen {
			l.Applications[request].Status = 200
		}
	}
	w.expect("s1 -s1", "taken back, but afterwards")
	if w.Status.Gate.Exposed {
		t.Error("the patch would get no second attempt")
	}
}

func TestSiteWhoseRequestFailsIsNotRecordedAsWorking(t *testing.T) {
	t.Parallel()
	look := Look{Applications: []Seen{
		{Application: apis.Application{ID: "Ingress/shop/broken"}},
		{Application: apis.Application{ID: "Ingress/shop/broken", URL: "https://broken/"}, Fault: "answers 500", IsDown: true},
		{Application: apis.Application{ID: "Ingress/shop/web"}},
	}}
	if recorded := look.steady(); len(recorded) != 1 || recorded[0].ID != "Ingress/shop/web" {
		t.Errorf("the record is %+v", recorded)
	}
}

func TestExposureComesFirstInTheMessage(t *testing.T) {
	t.Parallel()
	recorded := []apis.Application{{ID: "down", URL: "https://down/", Status: 200}, {ID: "open", URL: "https://open/", Status: 401}}
	look := Look{Applications: []Seen{
		{Application: recorded[0], Fault: "answers 503"},
		{Application: apis.Application{ID: "open", URL: "https://open/", Status: 200}},
	}}
	if message := look.compare(recorded, nil).message; !strings.Contains(message, "without a login (and 1 more)") {
		t.Errorf("the message is %q", message)
	}
}

func TestGateIsGentle(t *testing.T) {
	t.Parallel()
	const checks = 5 // the record, one after each of three servers, and the check of the rollout
	w := newWorld(t, gatedUpgrade)
	w.expect(allNodes, "Done")
	const withoutTrial = 1 // the world sends a request, although there is no new gateway
	visits := w.sent["https://shop/"]
	connections := w.sent["tcp://:1883"]
	if visits != 2*checks+withoutTrial || connections != checks {
		t.Errorf("%d checks have sent %d requests, and opened %d connections", checks, visits, connections)
	}
}

func TestPortThatStopsAcceptingFailsTheGate(t *testing.T) {
	t.Parallel()
	w := newWorld(t, gatedUpgrade)
	w.disturb = once("s2", func(l *Look) { l.Applications[broker].Fault = "connection refused" })
	w.expect("s1 s2 -s1 -s2", "Service/shop/broker does not work: connection refused; taken back, and the applications work")
}

func TestCoincidenceGetsItsTime(t *testing.T) {
	t.Parallel()
	const second = time.Second
	type disturbances []func(*world, *Look)
	rollOut := func(l *Look) {
		stopQuickWorkload(l)
		l.Applications[database].Revision = "2"
	}
	for name, c := range map[string]struct {
		faults  disturbances
		changes string
	}{
		"a late failure":       {disturbances{inFinalCheck(125*second, 235*second, stopQuickWorkload)}, allNodes},
		"it lasts too long":    {disturbances{inFinalCheck(125*second, 260*second, stopQuickWorkload)}, allNodesAndBack},
		"its owner rolls out":  {disturbances{inFinalCheck(125*second, 11*time.Minute, rollOut)}, allNodes},
		"the rollout is stuck": {disturbances{inFinalCheck(125*second, time.Hour, rollOut)}, allNodesAndBack},
		"an early and a late failure": {disturbances{
			inFinalCheck(20*second, 30*second, stopQuickWorkload),
			inFinalCheck(140*second, 240*second, stopQuickWorkload)}, allNodes},
		"two late failures": {disturbances{
			inFinalCheck(125*second, 135*second, stopQuickWorkload),
			inFinalCheck(260*second, 270*second, stopQuickWorkload)}, allNodesAndBack},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, gatedUpgrade)
			w.disturb = func(w *world, l *Look) {
				for _, fault := range c.faults {
					fault(w, l)
				}
			}
			w.expect(c.changes, "")
		})
	}
}

func TestNewGatewayIsTriedBeforeItsRollout(t *testing.T) {
	t.Parallel()
	neverReady := func(l *Look) { l.Rollout = "the new gateway does not become ready" }
	for message, fault := range map[string]func(*Look){
		"answers 502; the new gateway got only the gate's requests": breakSite,
		"the new gateway does not become ready":                     neverReady,
	} {
		w := newWorld(t, gatedUpgrade)
		w.hasNewGateway = true
		w.disturb = func(w *world, l *Look) {
			if !(apis.Upgrade{Spec: w.Spec, Status: w.Status}).HoldsGateway("v2") {
				t.Fatal("the gateway is rolled out")
			}
			if l.IsTrial {
				fault(l)
			}
		}
		w.expect(allNodesAndBack, message)
		if g := w.Status.Gate; g.Trial != apis.TrialFailed || len(g.Outages) > 0 {
			t.Errorf("the trial is %q, and visitors had the outages %+v", g.Trial, g.Outages)
		}
	}
}

func TestGateKeepsAnOutageForTheHistory(t *testing.T) {
	t.Parallel()
	w := newWorld(t, gatedUpgrade)
	w.disturb = inFinalCheck(0, time.Minute, breakSite)
	w.expect(allNodes, "Done")
	outages := w.Status.Gate.Outages
	if len(outages) != 1 || outages[0].ID != "Ingress/shop/web" || outages[0].Until.Sub(outages[0].From.Time) != 50*time.Second {
		t.Errorf("the outages are %+v", outages)
	}
}
