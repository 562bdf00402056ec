package timeline

import (
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

// The files of all releases mark the start and the end of a problem only by these texts. They must not
// change, or the incidents in older files would lose their ends.
const (
	// Resolved is the text for a problem whose object no longer exists.
	Resolved = "no longer needs attention"
	// BackupsWork is the text for the end of all problems with the backups of an object.
	BackupsWork = "has no more problems with backups or copies"
	// CrashPrefix begins the text about a container that has ended.
	CrashPrefix = "container "

	alertPrefix = "alert "
	alertEnd    = " has ended"
)

// The texts of a leader that begins to record. Format 6 has stored them with the type of a reboot.
const (
	Started = "kelp has started"
	Resumed = "records the history again"
)

// StateText returns the text for a new state of an object. The cause may be empty.
func StateText(state period.State, cause string) string {
	return strings.TrimSuffix(string(state)+": "+cause, ": ")
}

// AlertText returns the text for the start of an alert.
func AlertText(code, sentence string) string { return alertPrefix + code + ": " + sentence }

// AlertEndText returns the text for the end of an alert.
func AlertEndText(code string) string { return alertPrefix + code + alertEnd }

// stateOf returns the state and its cause, if an event records a new state of an object.
func stateOf(e period.Event) (state period.State, cause string, isState bool) {
	ofBackups := e.Type == period.EventBackup
	switch {
	case !ofBackups && e.Type != period.EventVerdict:
		return "", "", false
	case e.Text == Resolved, e.Text == BackupsWork:
		return period.Ready, "", true
	case ofBackups:
		return "", e.Text, e.Severity != period.Info
	}
	word, cause, _ := strings.Cut(e.Text, ": ")
	switch state := period.State(word); state {
	case period.Ready, period.Unknown, period.Slow, period.Degraded, period.Failing:
		return state, cause, true
	}
	return "", "", false
}

// alertOf returns the code of the alert that an event starts or ends, and the sentence of a start.
func alertOf(e period.Event) (code, sentence string, isEnd bool) {
	code, sentence, isStart := strings.Cut(strings.TrimPrefix(e.Text, alertPrefix), ": ")
	if isStart {
		return code, sentence, false
	}
	code, isEnd = strings.CutSuffix(code, alertEnd)
	return strings.TrimSuffix(code, ":"), "", isEnd
}

func isCrash(e period.Event) bool {
	return e.Type == period.EventVerdict && strings.HasPrefix(e.Text, CrashPrefix)
}
