package witness

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// Labels identify an alert.
type Labels struct {
	Code     string `json:"alertname"`
	Object   string `json:"object"`
	Node     string `json:"node"`
	Severity string `json:"severity"`
}

// Alert is an alert or a notice in the format of Alertmanager.
type Alert struct {
	Labels      `json:"labels"`
	Annotations struct{ Description, Remedy string }
	StartsAt    time.Time
	EndsAt      time.Time

	received time.Time // most recently
}

func (a Alert) isOpen() bool { return a.EndsAt.After(a.received) }

func (a Alert) isNotice() bool { return a.Severity == "info" }

func (a Alert) isAboutSame(b Alert) bool {
	return a.Code == b.Code && a.Object == b.Object && a.Node == b.Node
}

// String returns the alert as one line.
func (a Alert) String() string {
	state := a.Severity
	if !a.isOpen() {
		state = "resolved"
	}
	return fmt.Sprintf("%s %s %s %s since %s: %s → %s", state, a.Code, a.Object, a.Node, a.StartsAt.Local().Format(time.TimeOnly), a.Annotations.Description, a.Annotations.Remedy)
}

// Wanted describes an alert with one of the codes that contains the text.
type Wanted struct {
	Codes []string
	Text  string
}

// Receiver is the webhook and the heartbeat of a cluster.
type Receiver struct {
	// Log gets each start and end of an alert.
	Log func(Alert)

	mu        sync.Mutex
	alerts    []Alert
	heartbeat time.Time
	dead      bool
	refusals  int
	owed      []Alert // were refused, and have not arrived since
}

// ServeHTTP implements http.Handler.
func (r *Receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	var list []Alert
	err := json.NewDecoder(request.Body).Decode(&list)
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case request.Method == http.MethodGet:
		r.heartbeat = time.Now()
	case err != nil:
		http.Error(w, err.Error(), http.StatusBadRequest)
	case r.dead:
		r.refusals++
		r.owed = append(r.owed, list...)
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		for _, a := range list {
			r.accept(a)
		}
	}
}

func (r *Receiver) accept(a Alert) {
	a.received = time.Now()
	r.owed = slices.DeleteFunc(r.owed, a.isAboutSame)
	i := slices.IndexFunc(r.alerts, func(b Alert) bool { return a.isAboutSame(b) && a.StartsAt.Equal(b.StartsAt) })
	if i < 0 {
		r.alerts = append(r.alerts, a)
		r.Log(a)
		return
	}
	if a.isOpen() != r.alerts[i].isOpen() {
		r.Log(a)
	}
	r.alerts[i] = a
}

// SetDead makes the webhook refuse or accept messages. The heartbeat is another service.
func (r *Receiver) SetDead(dead bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dead = dead
}

// Refusals counts the refused messages.
func (r *Receiver) Refusals() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.refusals
}

// Alerts returns the newest state of each alert.
func (r *Receiver) Alerts() []Alert {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.alerts)
}

// lingering is for how long the alert about an earlier fault can pass for that of the next one.
const lingering = 2 * time.Minute

// Has reports whether an alert has begun after a time, or an older one has stayed open.
func (r *Receiver) Has(since time.Time, w Wanted) bool {
	return slices.ContainsFunc(r.Alerts(), func(a Alert) bool {
		stayed := a.isOpen() && a.received.After(since.Add(lingering))
		current := stayed || a.StartsAt.After(since)
		return current && slices.Contains(w.Codes, a.Code) && strings.Contains(a.String(), w.Text)
	})
}

// CheckCalm returns an error unless a heartbeat has come after a time, all that was refused has arrived, and
// all alerts have ended. kelp keeps those about failovers and about returning problems for longer.
func (r *Receiver) CheckCalm(since time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.heartbeat.Before(since) {
		return errors.New("there is no heartbeat")
	}
	if len(r.owed) > 0 {
		return fmt.Errorf("a refused alert has never arrived: %s", r.owed[0])
	}
	for i, a := range r.alerts {
		stays := a.isNotice() || a.Code == "volume-failed-over" || slices.ContainsFunc(r.alerts[:i], a.isAboutSame)
		replaced := slices.ContainsFunc(r.alerts[i+1:], a.isAboutSame)
		if a.isOpen() && !stays && !replaced {
			return fmt.Errorf("an alert outlasts its fault: %s", a)
		}
	}
	return nil
}
