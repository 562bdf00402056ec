package standby

import (
	"net/http"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Path is where servers answer primaries. The ID of a pair and one of the requests follow.
const Path = "/v1-kelp/volume-standbys/"

// The requests. Any server answers RecordRequest, and only the standby the others, also without quorum.
const (
	// RecordRequest takes a Change, and returns an Outcome.
	RecordRequest = "/record"
	// LeaseRequest succeeds until the standby closes the pair.
	LeaseRequest = "/lease"
	// SyncRequest ends a stream that still runs. It takes the Mark of the copy that equals the volume, or an
	// empty one, and returns that of the copy that counts.
	SyncRequest = "/sync"
	// KeepRequest takes the Mark of a copy that has diverged, and moves it to the trash.
	KeepRequest = "/keep"
	// CopyRequest takes a stream. The name of its snapshot follows, and the parameters below.
	CopyRequest = "/copies/"
)

// The parameters of a CopyRequest.
const (
	// AgeQuery is the time since the snapshot was begun.
	AgeQuery = "age"
	// RunQuery and NumberQuery complete its Mark.
	RunQuery    = "run"
	NumberQuery = "number"
	// StampQuery is the stamp of the volume before the snapshot. A SyncRequest has it, too.
	StampQuery = "stamp"
	// ReplacesQuery is the name of the copy on the standby from which it descends.
	ReplacesQuery = "replaces"
)

// StatusRejected is the response to a stream that only a full one can replace.
const StatusRejected = http.StatusUnprocessableEntity

// Assignment is what the leader tells a node about a pair.
type Assignment struct {
	Pair
	// Auto lets the primary arm the pair.
	Auto bool `json:"auto,omitempty"`
}

// Survey is what a node reports about its sides of all pairs. Its times are those of its own clock.
type Survey struct {
	Now time.Time `json:"now"`
	// Unsuited is why its storage directory cannot have subvolumes, or "".
	Unsuited string `json:"unsuited,omitempty"`
	// ReadOnly is set if the storage directory is, as btrfs becomes after an error, or if its disk fails.
	ReadOnly bool `json:"readOnly,omitempty"`
	// DiskDied is when its disk began to fail, if that is dead. Then the survey has only the Sources.
	DiskDied time.Time `json:"diskDied,omitzero"`
	// Room is the space for more copies, in bytes.
	Room int64 `json:"room"`
	// Volumes has the UUID of each volume that is present, by its directory. It is "" for a plain directory.
	Volumes map[string]string `json:"volumes,omitempty"`
	// Sources and Replicas are by the ID of their pair.
	Sources  map[string]Source  `json:"sources,omitempty"`
	Replicas map[string]Replica `json:"replicas,omitempty"`
	// Histories has those of the pairs whose primary it is or was, by their ID.
	Histories map[string]History `json:"histories,omitzero"`
	// Arrived says for each move that the request names whether this disk has got its data.
	Arrived []bool `json:"arrived,omitempty"`
	// Stamps has the history of each volume by the name of its PersistentVolume, if the request names any move.
	Stamps map[string]descent.Stamp `json:"stamps,omitempty"`
	// Diverged has the diverged copies in its trash.
	Diverged []volumedir.Entry `json:"diverged,omitempty"`
}

// Source is the side of the primary.
type Source struct {
	Auto  bool `json:"auto,omitempty"`
	Armed bool `json:"armed,omitempty"`
	// Current is when the standby last had all writes. It is zero after a start.
	Current time.Time `json:"current,omitzero"`
	// Problem is why the last copy has failed, and OfStandby whether another standby could help.
	Problem   string `json:"problem,omitempty"`
	OfStandby bool   `json:"ofStandby,omitempty"`
}

// Replica is the side of the standby.
type Replica struct {
	Pair
	// Copy is the one that counts.
	Copy volumedir.Mark `json:"copy,omitzero"`
	// Current is until when the copy has all writes. It is zero while none counts.
	Current time.Time `json:"current,omitzero"`
	// Idle is set if the last word of the primary was that nothing has changed. Then Current advances
	// only in memory.
	Idle bool `json:"idle,omitempty"`
	// Closed is set if the standby no longer answers the primary.
	Closed bool `json:"closed,omitempty"`
	// Heard is the last request of the primary since the start of the standby.
	Heard time.Time `json:"heard,omitzero"`
}

// AdjustTo converts the times to the clock of a reader that has just got the survey.
func (s *Survey) AdjustTo(now time.Time) {
	adjust := func(t time.Time) time.Time {
		if t.IsZero() {
			return t
		}
		return now.Add(-max(s.Now.Sub(t), 0))
	}
	for id, one := range s.Sources {
		one.Current = adjust(one.Current)
		s.Sources[id] = one
	}
	for id, one := range s.Replicas {
		one.Current = adjust(one.Current)
		one.Heard = adjust(one.Heard)
		s.Replicas[id] = one
	}
	s.DiskDied = adjust(s.DiskDied)
	s.Now = now
}
