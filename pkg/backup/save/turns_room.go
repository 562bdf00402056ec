package save

import (
	"slices"
	"sync"

	"github.com/kelp-project/kelp/pkg/backup/store"
)

// refusals remembers how many volumes did not fit into the last snapshot of each keeper. A new leader learns that
// within two periods. It is safe for concurrent use.
type refusals struct {
	mu       sync.Mutex
	byServer map[string]int
}

// standIn records a snapshot, and returns the server that should save one, too, because the keeper has less room than
// the other keeper. Otherwise those volumes would be on only one server, which can be their own. A volume that fits on
// neither keeper causes no further attempt.
func (r *refusals) standIn(servers []server, e store.Entry) (_ server, isNeeded bool) {
	if e.Volumes == nil {
		return server{}, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byServer == nil {
		r.byServer = map[string]int{}
	}
	r.byServer[e.Node] = e.Volumes.NoRoom
	others := slices.Clone(servers)
	markDown(others, e.Node)
	next := keepersOf(others)
	if len(next) < 2 {
		return server{}, false
	}
	onOther, isKnown := r.byServer[next[0].name]
	return next[1], isKnown && onOther < e.Volumes.NoRoom
}
