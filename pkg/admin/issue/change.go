package issue

import "time"

// Relation says what is known about a change and a failure. It is also the word with which both are joined.
type Relation string

// The relations, from the strongest evidence to the weakest.
const (
	Because    Relation = "because of"  // the pods of the revision before the change still work
	Since      Relation = "since"       // the failure began shortly after the change
	LastChange Relation = "last change" // the change is recent, and nothing records when the failure began
)

// Change is a write to an object that a failing application depends on.
type Change struct {
	Kind      string    `json:"kind"`
	Namespace string    `json:"namespace,omitempty"`
	Name      string    `json:"name"`
	Time      time.Time `json:"time"`
	Manager   string    `json:"manager,omitempty"` // the field manager, if Kubernetes has recorded it
	// Fields are the paths of all changed fields of a pod template.
	Fields []string `json:"fields,omitempty"`
}
