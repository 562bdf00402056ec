package bootguard

import (
	"fmt"
	"strings"
)

// maxStarts is how often the new program is started. A single interrupted start, for example by a
// power failure, does not prove that it fails.
const maxStarts = 3

// step is the action of a start.
type step string

const (
	proceed  step = "run"    // run this program
	startNew step = "try"    // count the start and execute the new program
	finish   step = "finish" // the new program is installed; record the success and run it
	rollBack step = "back"   // record the failure and run the old program
)

// observed is what a start finds besides the record.
type observed struct {
	version   string // of this program
	candidate bool   // whether the file of the new program exists
}

// decide returns the action of a start, and the reason for a rollback.
func decide(r Record, pending bool, s observed) (step, string) {
	switch {
	case !pending:
		return proceed, ""
	case s.version == r.To && !s.candidate:
		return finish, "" // interrupted after the rename
	case r.Abandoned != "":
		return rollBack, r.Abandoned
	case !s.candidate:
		return rollBack, "the new program " + r.Candidate + " is missing"
	case s.version != r.From && s.version != r.To:
		return rollBack, fmt.Sprintf("%s was replaced by kelp %s", r.Program, s.version)
	case r.Starts >= maxStarts:
		return rollBack, strings.TrimSuffix(fmt.Sprintf("not ready after %d starts: %s", r.Starts, r.LastError), ": ")
	}
	return startNew, ""
}
