package timeline

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// maxMarks limits the marks that a file keeps.
	maxMarks = 2000
	// lossMark precedes the key of a fact in the mark that has the event for its end.
	lossMark = "loss "
	// The limits of a name and a text in bytes.
	maxName = 340
	maxText = 400
)

// Fact is something whose change is an event.
type Fact struct {
	// Event says that the fact has its value now. Without a time, it gets that of the observation.
	period.Event
	// Aspect tells apart the facts with the same type about one thing.
	Aspect string
	// Value is empty while it is unknown, and the last one then still holds.
	Value string
	// Notable is set if it is an event even if the fact was not known before.
	Notable bool
	// Loss is the text of a warning for when the fact no longer exists, or "".
	Loss string
	// CausedLoss replaces the Loss of the facts that are missing when this fact changes, or is "".
	CausedLoss string
}

func (f Fact) key() string {
	return strings.Join([]string{string(f.Type), f.Aspect, string(f.Kind), f.Name}, " ")
}

// Timeline remembers the last value of each fact.
type Timeline struct {
	marks record.Marks
	open  map[string]period.Event // for the end of each fact with a text in Loss
}

// Resume returns a timeline that continues from the newest extract, and the last recorded minute. If a
// server is missing, old marks do not count: it may have recorded their changes long ago.
func Resume(extracts []record.Extract, complete bool, now time.Time) (*Timeline, record.Minute) {
	var newest record.Extract
	for _, e := range extracts {
		if e.Last > newest.Last && e.Last <= record.MinuteOf(now) {
			newest = e
		}
	}
	t := &Timeline{marks: record.Marks{}, open: map[string]period.Event{}}
	if complete || now.Sub(newest.Last.Time()) < 5*time.Minute {
		t.load(newest.Marks)
	}
	return t, newest.Last
}

func (t *Timeline) load(marks record.Marks) {
	for key, value := range marks {
		var e period.Event
		fact := strings.TrimPrefix(key, lossMark)
		if fact == key {
			t.marks[key] = value
		} else if json.Unmarshal([]byte(value), &e) == nil {
			t.open[fact] = e
		}
	}
}

// Observe returns the events for the facts that have changed. If the facts are complete, it forgets others.
func (t *Timeline) Observe(facts []Fact, complete bool, now time.Time) (events []period.Event) {
	seen := map[string]bool{}
	var causedLoss string
	for _, f := range facts {
		key := f.key()
		if seen[key] {
			continue
		}
		seen[key] = true
		if f.Value == "" {
			continue
		}
		value := printable.Shorten(f.Value, 80)
		before, known := t.marks[key]
		canBeEvent := known || f.Notable
		if value != before && canBeEvent {
			events = append(events, finish(f.Event, now))
			causedLoss = cmp.Or(f.CausedLoss, causedLoss)
		}
		t.marks[key] = value
		delete(t.open, key)
		if f.Loss != "" {
			t.open[key] = period.Event{Type: f.Type, Kind: f.Kind, Name: f.Name, Severity: period.Warning, Text: f.Loss}
		}
	}
	if causedLoss != "" {
		t.explainLosses(seen, causedLoss)
	}
	if complete {
		events = append(events, t.forgetOthers(seen, now)...)
	}
	return events
}

// explainLosses sets the text for the loss of each fact that was not seen. A fact that is seen again gets its own
// text back.
func (t *Timeline) explainLosses(seen map[string]bool, text string) {
	for key, e := range t.open {
		if !seen[key] {
			e.Text = text
			t.open[key] = e
		}
	}
}

// forgetOthers returns the events for the facts that no longer exist.
func (t *Timeline) forgetOthers(seen map[string]bool, now time.Time) (events []period.Event) {
	var hosts []string
	for key := range t.marks {
		if seen[key] {
			continue
		}
		if _, _, isHost := hostOf(key); isHost {
			hosts = append(hosts, key)
			continue
		}
		if e, isOpen := t.open[key]; isOpen {
			events = append(events, finish(e, now))
		}
		delete(t.marks, key)
		delete(t.open, key)
	}
	return append(events, t.retireHosts(hosts, now)...)
}

func finish(e period.Event, now time.Time) period.Event {
	e.Time = cmp.Or(e.Time, now)
	e.Severity = cmp.Or(e.Severity, period.Info)
	e.Name = Name(e.Name)
	e.Text = Text(e.Text)
	return e
}

// Marks returns what the next leader continues from. Of too many, those with the shortest names stay.
func (t *Timeline) Marks() record.Marks {
	keys := slices.SortedFunc(maps.Keys(t.marks), func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) })
	kept := record.Marks{}
	for _, key := range keys[:min(len(keys), maxMarks)] {
		kept[key] = t.marks[key]
		if e, isOpen := t.open[key]; isOpen {
			text, _ := json.Marshal(e) // only strings and the zero time
			kept[lossMark+key] = string(text)
		}
	}
	return kept
}

// Name returns a name as the history keeps it: one line of limited length.
func Name(name string) string { return printable.Shorten(printable.Line(name), maxName) }

// Text is like Name for a message, and also removes what looks like a secret.
func Text(text string) string {
	text = strings.ReplaceAll(strings.TrimSpace(printable.Redact(text)), "\n", "; ")
	return printable.Shorten(printable.Line(text), maxText)
}
