package alerts

import (
	"crypto/sha256"
	"encoding/hex"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
)

// shortRoot returns a digest of Issue.Root, which can be long and can quote anything.
func shortRoot(root string) string {
	if root == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(root))
	return hex.EncodeToString(sum[:8])
}

// group is the same for the alerts with one code and one cause. They start and end together if they can.
func (a alert) group() string {
	if a.Root == "" {
		return a.key()
	}
	return string(a.Code) + "/" + a.Root
}

// startingGroups returns the groups with a problem that has no alert yet, and has lasted long enough.
func (t timers) startingGroups(l ledger, v view, now time.Time) map[string]bool {
	starting := map[string]bool{}
	for key, a := range v.problems {
		old, known := l[key]
		isOpen := known && old.firing()
		since, isPresent := t.present[key]
		if !isOpen && isPresent && now.Sub(since) >= holdOf(a.Code) {
			starting[a.group()] = true
		}
	}
	return starting
}

// othersAreEnding reports whether the problem of another alert in the group has just disappeared.
func (t timers) othersAreEnding(l ledger, a alert, now time.Time) bool {
	if a.Root == "" {
		return false
	}
	for key, since := range t.absent {
		other := l[key]
		isOfGroup := key != a.key() && other.Root == a.Root && other.Code == a.Code
		if isOfGroup && other.firing() && now.Sub(since) < hold {
			return true
		}
	}
	return false
}

// entry is one paragraph of a text message. It describes an alert, and counts the others in its group.
type entry struct {
	alert
	others []alert
}

// entriesOf returns an entry for the alerts of each group and state, in the order of their first alerts.
func entriesOf(list []alert) (entries []entry) {
	index := map[string]int{}
	for _, a := range list {
		key := a.state() + " " + a.group()
		if i, found := index[key]; found {
			entries[i].others = append(entries[i].others, a)
			continue
		}
		index[key] = len(entries)
		entries = append(entries, entry{alert: a})
	}
	return entries
}

// counted returns the first alert, with the number of the others after its cause.
func (e entry) counted() alert {
	a := e.alert
	if len(e.others) == 0 {
		return a
	}
	noun := "other workload"
	if a.Code == issue.SiteDown {
		noun = "other site"
	}
	a.Cause += " (and " + issue.Count(len(e.others), noun) + ", for the same reason)"
	return a
}
