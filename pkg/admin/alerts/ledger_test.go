package alerts

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/health"
)

// story makes passes with a clock of its own, and sends to a real web server.
type story struct {
	t        *testing.T
	now      time.Time
	ledger   ledger
	timers   timers
	out      outbox
	to       receiver
	down     atomic.Bool
	received chan string
}

func newStory(t *testing.T, format config.AlertFormat) *story {
	s := &story{t: t, now: time.Now(), ledger: ledger{}, timers: newTimers(), received: make(chan string, 1000)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.down.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		body, _ := io.ReadAll(r.Body)
		s.received <- string(body)
	}))
	t.Cleanup(server.Close)
	s.to = receiver{server.URL, format}
	return s
}

func (s *story) minute(e observation) {
	for range 4 {
		s.now = s.now.Add(interval)
		s.ledger.merge(nil, s.now)
		s.timers.advance(s.ledger, newView(e, nil), s.now)
		_ = s.out.deliver(s.t.Context(), "one", s.to, s.ledger, s.now) // fails while the receiver is down
	}
}

// observed returns what the server "one" makes of some evidence and machines.
func observed(e observe.Evidence, machines ...observe.Machine) observation {
	e.Server = true
	e.Scope = observe.ForDaemon
	e.API.URL = "https://one"
	e.Config.Node.Name = "one"
	e.Machines.List = machines
	return observation{self: "one", machines: e.Machines, survey: surveyOf(judge.Of(e))}
}

func agentHas(problems ...health.Problem) observation {
	return observed(observe.Evidence{}, observe.Machine{Name: "agent", Report: observe.Report{Problems: problems}})
}

func leaderWith(problems ...health.Problem) observe.Machine {
	return observe.Machine{Name: "one", Server: true, Report: observe.Report{Leads: true, Problems: problems}}
}

// play returns the first word of each message. Each of these letters is a minute: the agent has an error
// (e), a warning (w), no problem (.) or gives no report (?). The receiver goes down (D), up (U), or is new (N).
func (s *story) play(script string) string {
	for _, step := range script {
		p := health.Problem{Code: "any-new-code", Object: "thing", Cause: "changes at " + s.now.String()}
		switch step {
		case 'w':
			p.Severity = health.Warning
			s.minute(agentHas(p))
		case 'e':
			s.minute(agentHas(p))
		case '.':
			s.minute(agentHas())
		case '?':
			s.minute(observation{})
		case 'N':
			s.to.url += "/new"
		default:
			s.down.Store(step == 'D')
		}
	}
	var words []string
	for len(s.received) > 0 {
		words = append(words, strings.TrimSuffix(strings.Fields(<-s.received)[0], ":"))
	}
	return strings.Join(words, " ")
}

func TestMessagesOfOneProblem(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ script, want string }{
		"starts and ends":           {"eeeeeeeeee.....", "ERROR RESOLVED"},
		"too short":                 {"e...e...", ""},
		"flaps fast":                {strings.Repeat("e.", 100) + ".", "ERROR RESOLVED"},
		"flaps slowly":              {strings.Repeat("eee...", 100) + "..", "ERROR RESOLVED ERROR RESOLVED"},
		"returns much later":        {"ee" + strings.Repeat(".", 130) + "ee..", "ERROR RESOLVED ERROR RESOLVED"},
		"silence is no end":         {"ee??????????", "ERROR"},
		"gets worse":                {"wweewwee", "WARNING ERROR"},
		"receiver is down":          {"DeeeeeeeeeeUeeeee", "ERROR"},
		"receiver misses all of it": {"Dee" + strings.Repeat(".", 200) + "U.....", "RESOLVED"},
		"new receiver":              {"eeNee..N..", "ERROR ERROR RESOLVED"},
	} {
		if got := newStory(t, config.AlertText).play(c.script); got != c.want {
			t.Errorf("%s: got messages %q, want %q", name, got, c.want)
		}
	}
}

func TestAlertmanagerGetsRepeatsUntilTheEnd(t *testing.T) {
	t.Parallel()
	s := newStory(t, config.AlertAlertmanager)
	s.play("ee")
	if s.play("e") == "" {
		t.Error("a firing alert is not repeated")
	}
	s.play("..")
	if got := s.play("..."); got != "" {
		t.Errorf("after the end: %s", got)
	}
}

func TestManyProblemsAreOneShortMessage(t *testing.T) {
	t.Parallel()
	problems := []health.Problem{{Code: "z-rare", Object: "needle", Cause: strings.Repeat("long ", 500)}}
	for i := range 600 {
		problems = append(problems, health.Problem{Code: "common", Object: fmt.Sprint(i), Cause: strings.Repeat("long ", causeBytes/5+1)})
	}
	s := newStory(t, config.AlertText)
	for range 3 {
		s.minute(observed(observe.Evidence{}, leaderWith(problems...)))
	}
	if len(s.received) != 1 {
		t.Fatalf("got %d messages", len(s.received))
	}
	if got := <-s.received; len(got) > 2000 || !strings.Contains(got, "needle") || !strings.Contains(got, "ERROR common: 499 more") {
		t.Errorf("got %s", got)
	}
}

func TestNextLeaderContinuesWithoutIdleWrites(t *testing.T) {
	t.Parallel()
	connect := kinetest.Start(t)
	sender := &Sender{Documents: state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }})}
	s := newStory(t, config.AlertText)
	var got []string
	for _, term := range []string{"..", "ee", "eee", "..", ".."} {
		s.ledger, s.timers, s.out = ledger{}, newTimers(), outbox{}
		sender.share(t.Context(), document, s.ledger, nil)
		messages := s.play(term)
		sender.share(t.Context(), document, s.ledger, nil)
		stored, err := state.Applied(t.Context(), sender.Documents, document)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprint(messages, stored.Version))
	}
	if want := []string{"0", "ERROR1", "1", "RESOLVED2", "2"}; !slices.Equal(got, want) {
		t.Errorf("messages and writes are %q, want %q", got, want)
	}
}

func (s *story) messages() (list []string) {
	for len(s.received) > 0 {
		list = append(list, <-s.received)
	}
	return list
}

func TestSecondProblemOfAnObjectGetsAMessage(t *testing.T) {
	t.Parallel()
	s := newStory(t, config.AlertText)
	for _, cause := range []string{"a.yaml", "a.yaml", "a.yaml\nb.yaml", "a.yaml\nb.yaml", "a.yaml", "a.yaml\nb.yaml", "a.yaml\nb.yaml"} {
		s.minute(agentHas(health.Problem{Code: "invalid", Object: "manifests", Cause: cause}))
	}
	if got := s.messages(); len(got) != 2 || !strings.Contains(got[1], "b.yaml") {
		t.Errorf("got %q, want one message for each file", got)
	}
}

func TestFailedCheckResolvesNothingAndIsReportedIfItLasts(t *testing.T) {
	t.Parallel()
	s := newStory(t, config.AlertText)
	down := survey{Alerts: raised("", []health.Problem{{Code: issue.SiteDown, Object: "shop"}}), Checked: []health.Code{issue.SiteDown}}
	blind := survey{Alerts: raised("", []health.Problem{{Code: issue.CheckFailed, Severity: health.Warning}})}
	for _, each := range []survey{down, down, blind, blind} {
		s.minute(observation{survey: each})
	}
	if got := s.messages(); len(got) != 1 || !strings.Contains(got[0], "ERROR site-down") {
		t.Errorf("after a short gap: got %q, want only the site", got)
	}
	for range 5 {
		s.minute(observation{survey: blind})
	}
	if got := s.messages(); len(got) != 1 || !strings.Contains(got[0], "WARNING check-failed") {
		t.Errorf("after a long gap: got %q, want only the failed check", got)
	}
}

func TestShortenedMessageNamesWhatDoesNotFit(t *testing.T) {
	t.Parallel()
	var list []alert
	for i := range 8 {
		list = append(list, alert{Code: "down", Object: fmt.Sprint("shop-", i), Cause: strings.Repeat("long ", 80)})
	}
	if got := text(list, strings.Clone); !strings.HasSuffix(got, "shop-6, shop-7\n") {
		t.Errorf("got %s", got)
	}
}
