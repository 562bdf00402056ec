package timeline

import (
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

// slack is how far apart the records of one incident may be. States are recorded up to a minute late, and
// alerts and crashes have times of their own.
const slack = 3 * time.Minute

// Incident is a time in which an object had a problem.
type Incident struct {
	Kind     period.Kind
	Name     string
	Severity period.Severity
	// State is empty for a problem of backups, and for an alert without a change of state.
	State period.State
	// End is zero if the events contain none.
	Start, End time.Time
	// Causes are the different causes in the order of their appearance, and Crashes say how containers ended.
	Causes, Crashes []string
	// Returns is how often the problem came back within minutes.
	Returns int
}

// causeSeparator is what Text puts between the lines of a cause.
const causeSeparator = "; "

// Cause returns all causes as one line.
func (in *Incident) Cause() string { return strings.Join(in.Causes, causeSeparator) }

func (in *Incident) isAbout(kind period.Kind, name string) bool {
	return in.Kind == kind && in.Name == name
}

// covers reports whether a time is within the incident, or close to it.
func (in *Incident) covers(t time.Time) bool {
	hasEnded := !in.End.IsZero() && t.After(in.End.Add(slack))
	return !hasEnded && !t.Before(in.Start.Add(-slack))
}

// contains reports whether another incident begins and ends within this incident, or close to it.
func (in *Incident) contains(other *Incident) bool {
	if other.End.IsZero() {
		return in.End.IsZero() && in.covers(other.Start)
	}
	return in.covers(other.Start) && in.covers(other.End)
}

func (in *Incident) hasCause(cause string) bool {
	return slices.ContainsFunc(in.Causes, func(own string) bool { return withoutFigures(own) == withoutFigures(cause) })
}

func (in *Incident) addCauses(causes []string) {
	for _, cause := range causes {
		if !in.hasCause(cause) {
			in.Causes = append(in.Causes, cause)
		}
	}
}

func (in *Incident) addCrashes(crashes ...string) {
	for _, crash := range crashes {
		if !slices.Contains(in.Crashes, crash) {
			in.Crashes = append(in.Crashes, crash)
		}
	}
}

// withoutFigures returns a cause without its counts and sizes, which change while the cause lasts. It keeps
// the digits of names such as server-2.
func withoutFigures(cause string) string {
	words := slices.DeleteFunc(strings.Fields(cause), func(word string) bool { return unicode.IsDigit(rune(word[0])) })
	return strings.Join(words, " ")
}

func splitCauses(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, causeSeparator)
}
