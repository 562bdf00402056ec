package fallback

import (
	"fmt"

	"github.com/kelp-project/kelp/pkg/config/inputs"
)

// stored is the content of config.Paths.WorkingInputs. The keys are names of components.
type stored struct {
	Working  map[string]inputs.Set `json:"working"`
	Attempts map[string]attempt    `json:"attempts,omitempty"`
}

// attempt is what has happened to inputs that differ from the working inputs.
type attempt struct {
	// Revision identifies the user's inputs.
	Revision string `json:"revision"`
	// Unfinished counts the starts in a row that have begun and have no result.
	Unfinished int `json:"unfinished,omitempty"`
	// Failure is why the component did not start with the user's inputs. If it is set, the component
	// starts with the working inputs, and Unfinished counts those starts.
	Failure string `json:"failure,omitempty"`
}

// maxUnfinished is how many starts in a row must end without any trace to count as a failure. A power
// cut and a kill say nothing about the inputs, but a setting that exhausts the memory looks the same.
const maxUnfinished = 3

// resume returns the attempt with which a new process continues. Revision is that of the current inputs,
// and crash is why the previous process crashed, or "".
func (a attempt) resume(revision, crash string) attempt {
	fresh := attempt{Revision: revision}
	switch {
	case a.Revision != revision:
		return fresh
	case a.Unfinished > 0 && crash != "":
		fresh.Failure = "kelp crashed: " + crash
	case a.Unfinished >= maxUnfinished:
		fresh.Failure = fmt.Sprintf("kelp was killed during %d starts in a row", a.Unfinished)
	default:
		return a
	}
	if a.Failure != "" { // the working inputs have failed, too, so the machine is the cause
		return attempt{Revision: revision}
	}
	return fresh
}
