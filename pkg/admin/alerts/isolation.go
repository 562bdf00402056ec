package alerts

import (
	"github.com/kelp-project/kelp/pkg/admin/issue"
)

// isolated reports whether this server has no API, and reaches no majority of the servers. It cannot
// tell whether the others are down, or work without it.
func (e observation) isolated() bool {
	return e.survey.Has(issue.NoQuorum)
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
