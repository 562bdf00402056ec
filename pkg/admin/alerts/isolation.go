package alerts

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/health"
)

// noQuorum is the problem of a server that reaches no majority.
const noQuorum health.Code = "no-quorum"

// isolated reports whether this server has no API, and reaches no majority of the servers. It cannot
// tell whether the others are down, or work without it.
func (e observation) isolated() bool {
	inMinority := len(e.unreachable) > 0 && 2*len(e.unreachable) >= len(e.members)+1
	return inMinority && e.survey.Has(verdict.APIUnavailable)
}

// isolation is all that an isolated server says about the others.
func (e observation) isolation() health.Problem {
	cause := fmt.Sprintf("%d of %d servers do not respond to %s (%s): the cluster has lost its quorum, or this server is cut off",
		len(e.unreachable), len(e.members)+1, e.self, strings.Join(slices.Sorted(maps.Keys(e.unreachable)), ", "))
	return health.Problem{Code: noQuorum, Object: e.self, Cause: cause, Remedy: "on each server: kelp doctor"}
}

// opinions are the keys of the alerts that a server has started while it was isolated.
type opinions map[string]bool

// note adds the alerts that have changed since an earlier state of the ledger.
func (o opinions) note(before, after ledger) {
	for key, a := range after {
		if a.firing() && a != before[key] {
			o[key] = true
		}
	}
}

// withdraw deletes the alerts that nobody has received, when the server has rejoined the others. The
// leader finds those again that still hold.
func (o opinions) withdraw(l ledger) {
	for key := range o {
		if l[key].Told == "" {
			delete(l, key)
		}
	}
	clear(o)
}
