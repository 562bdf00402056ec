package period

import "time"

// View is what the servers have recorded about a period.
type View struct {
	// Value i of each series is about the step that begins at From + i * StepSeconds. From is rounded down
	// to a step, and the last step can end after To.
	From        time.Time `json:"from"`
	To          time.Time `json:"to"`
	StepSeconds int       `json:"stepSeconds"`
	Points      int       `json:"points"`

	// Server has built the view. Off is set if its settings turn the record off.
	Server string `json:"server"`
	Off    bool   `json:"off,omitempty"`
	// Missing has the servers whose records could not be read.
	Missing []Missing `json:"missing,omitempty"`
	// Gaps are the times without any records.
	Gaps []Span `json:"gaps,omitempty"`
	// Summed has the kinds that had too many things. The smallest are summed up under the name Others.
	Summed []Summed `json:"summed,omitempty"`

	// Now is the newest judgement, whatever the period. It is nil if none was made in the last minutes.
	Now *Now `json:"now,omitempty"`
	// Updates has the lines of kelp status about them, whatever the period.
	Updates []string `json:"updates,omitempty"`

	// The lists are sorted by name.
	Sites     []Site     `json:"sites,omitempty"`
	Services  []Service  `json:"services,omitempty"`
	Workloads []Workload `json:"workloads,omitempty"`
	Nodes     []Node     `json:"nodes,omitempty"`
	Claims    []Claim    `json:"claims,omitempty"`

	// Incidents began or ended in the period. Events has their starts and ends, too.
	Incidents []Incident `json:"incidents,omitempty"`
	// Events is the timeline, oldest first. OmittedEvents counts those that did not fit.
	Events        []Event `json:"events,omitempty"`
	OmittedEvents int     `json:"omittedEvents,omitempty"`
}

// Time returns when step i begins.
func (v View) Time(i int) time.Time { return v.From.Add(time.Duration(i*v.StepSeconds) * time.Second) }

// Missing is a server whose records are not in a view.
type Missing struct {
	Server string `json:"server"`
	Cause  string `json:"cause"`
}

// Span is a part of a period.
type Span struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Summed says how many things of a kind can have series of their own.
type Summed struct {
	Kind  Kind `json:"kind"`
	Limit int  `json:"limit"`
}

// Now is the state of the cluster at the newest record.
type Now struct {
	Time time.Time `json:"time"`
	// Conclusion is the last line of kelp status. Well is set if nothing needs attention or is unchecked.
	Conclusion string    `json:"conclusion"`
	Well       bool      `json:"well"`
	Attention  []Concern `json:"attention,omitempty"` // errors first
	Backups    Backups   `json:"backups"`
}

// Concern is something that needs attention. Kind is empty if it is about the cluster.
type Concern struct {
	Kind     Kind     `json:"kind,omitempty"`
	Name     string   `json:"name,omitempty"`
	Severity Severity `json:"severity"`
	Text     string   `json:"text"`
	Remedy   string   `json:"remedy,omitempty"`
	// CausedBy is the name of the workload or the Service whose failure the text names.
	CausedBy string `json:"causedBy,omitempty"`
}

// Backups is the state of the snapshots. Each Claim has the time of its own backup.
type Backups struct {
	Scheduled    bool      `json:"scheduled"`
	LastSnapshot time.Time `json:"lastSnapshot,omitzero"`
	// Risk says why the backups would be lost with a machine, or is empty.
	Risk string `json:"risk,omitempty"`
}

// Severity says how bad an event or a concern is.
type Severity string

// The severities.
const (
	Info    Severity = "info"
	Warning Severity = "warning"
	Error   Severity = "error"
)

// EventType says what has happened.
type EventType string

// The types of events.
const (
	EventVerdict  EventType = "verdict"
	EventAlert    EventType = "alert"
	EventCrash    EventType = "crash" // of a container
	EventRollout  EventType = "rollout"
	EventBackup   EventType = "backup"
	EventFailover EventType = "failover" // of a claim, or a change of the leader
	EventUpgrade  EventType = "upgrade"
	EventReboot   EventType = "reboot" // of a machine
	EventStart    EventType = "start"  // of kelp
	EventData     EventType = "data"   // was deleted, restored, replaced or moved
)

// Event is an entry of the timeline. Kind is empty if it is about the cluster, and Name may then be, too.
type Event struct {
	Time     time.Time `json:"time"`
	Type     EventType `json:"type"`
	Kind     Kind      `json:"kind,omitempty"`
	Name     string    `json:"name,omitempty"`
	Severity Severity  `json:"severity"`
	// Text is one line that follows the name, such as "failing: 32 of its last 32 requests failed".
	Text string `json:"text"`
}
