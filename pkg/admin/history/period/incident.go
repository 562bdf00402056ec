package period

import (
	"cmp"
	"time"
)

// Incident is a time in which a thing had a problem. Kind is empty if it is about the cluster.
type Incident struct {
	// Type is EventAlert for the record of an alert, and otherwise EventVerdict or EventBackup.
	Type EventType `json:"type"`
	// Code, Node and Object are those of its alert. A problem that raises no alert can lack a code.
	Code     string   `json:"code,omitempty"`
	Node     string   `json:"node,omitempty"`
	Object   string   `json:"object,omitempty"`
	Kind     Kind     `json:"kind,omitempty"`
	Name     string   `json:"name,omitempty"`
	Severity Severity `json:"severity"`
	// State is what it made of the thing. After is the state at its end, or empty if the thing was gone.
	State   State     `json:"state,omitempty"`
	After   State     `json:"after,omitempty"`
	Start   time.Time `json:"start"`
	End     time.Time `json:"end,omitzero"`
	Summary string    `json:"summary"`
	// CausedBy is the name of the workload or the Service whose failure the summary names.
	CausedBy string `json:"causedBy,omitempty"`
}

// Events returns its start, and its end if it has one.
func (in Incident) Events() []Event {
	start := Event{Time: in.Start, Type: in.Type, Kind: in.Kind, Name: in.Name, Severity: in.Severity, Text: in.Summary}
	end := Event{Time: in.End, Type: in.Type, Kind: in.Kind, Name: in.Name, Severity: Info, Text: "no longer needs attention"}
	switch in.Type {
	case EventAlert:
		start.Text = "alert " + in.Code + ": " + in.Summary
		end.Text = "alert " + in.Code + " has ended"
	case EventVerdict:
		start.Text = string(in.State) + ": " + in.Summary
		end.Text = cmp.Or(string(in.After), end.Text)
	}
	if in.End.IsZero() {
		return []Event{start}
	}
	return []Event{start, end}
}
