package alerts

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

// trialPath is on the local socket. The running process sends, because its flags and its proxy count.
const trialPath = "/alerts/test"

// testCode is the code of the message that a trial sends.
const testCode health.Code = "test"

// trial has a line for each URL.
type trial struct {
	Lines  []string `json:"lines"`
	Errors []string `json:"errors"`
}

// Try lets the server on this machine send a test message and a heartbeat. It returns a line for each
// URL that did not fail, and the errors of the others.
func Try(ctx context.Context, socket string) ([]string, error) {
	var t trial
	err := localapi.Call(ctx, socket, http.MethodPost, trialPath, 3*requestTimeout, nil, &t)
	for _, text := range t.Errors {
		err = errors.Join(err, errors.New(text))
	}
	return t.Lines, err
}

// WithTrial returns a handler for the local socket that also serves Try and observe.AskMachines. A trial
// calls refresh first, so that it never tests the URLs from before an edit.
func (s *Sender) WithTrial(others http.Handler, refresh func(context.Context) error) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", others)
	mux.HandleFunc("POST "+trialPath, func(w http.ResponseWriter, r *http.Request) {
		if err := refresh(r.Context()); err != nil {
			respond(w, trial{Errors: []string{err.Error()}})
			return
		}
		respond(w, s.try(r.Context()))
	})
	mux.HandleFunc("GET "+observe.MachinesPath, func(w http.ResponseWriter, r *http.Request) { respond(w, s.askAll(r.Context())) })
	return mux
}

func (s *Sender) try(ctx context.Context) (t trial) {
	invalid := s.invalidConfiguration()
	switch {
	case s.Drill:
		return trial{Errors: []string{"a drill sends no alerts"}}
	case invalid != "" && !s.Enabled.On():
		return trial{Errors: []string{"no URL is in effect, and kelp has rejected the configuration: " + invalid}}
	case invalid != "":
		t.Lines = append(t.Lines, "note: this tests the last valid settings, because kelp has rejected the configuration: "+invalid)
	case !s.Enabled.On():
		return trial{Errors: []string{"neither alerts.webhook nor alerts.heartbeat is set: add one to the configuration file"}}
	}
	send := func(setting, address, what string, m message) {
		if address == "" {
			t.Lines = append(t.Lines, setting+": not set")
		} else if err := request(ctx, address, m); err != nil {
			t.Errors = append(t.Errors, fmt.Sprintf("%s: send %s: %v", setting, what, err))
		} else {
			t.Lines = append(t.Lines, setting+": the receiver accepted "+what+"; check that it has arrived")
		}
	}
	settings, _, _ := s.settings.Peek()
	to, now := newReceiver(settings), time.Now()
	test := alert{
		Code: testCode, Object: now.UTC().Format(time.RFC3339), Severity: health.Warning, // Alertmanager ignores a repeated object
		Cause: "kelp alert test sent this message", Remedy: "nothing is wrong: alerts reach this receiver",
		Server: s.Config.Node.Name, Started: now,
	}
	send("alerts.webhook", to.url, "a message in the format "+string(to.format), to.message(test.Server, []alert{test}, now))
	send("alerts.heartbeat", settings.Heartbeat, "a heartbeat", message{})
	return t
}

// invalidConfiguration returns why the configuration files are not in effect, or "".
func (s *Sender) invalidConfiguration() string {
	for _, p := range s.Machine.Snapshot().Problems {
		if p.Code == health.ConfigInvalid {
			return p.Cause
		}
	}
	return ""
}
