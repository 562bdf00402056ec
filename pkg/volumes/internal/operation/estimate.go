package operation

import "github.com/kelp-project/kelp/pkg/volumes/repository"

// EstimateRequest asks how much space a backup needs in a directory, and how much older backups can free there.
type EstimateRequest struct {
	To repository.Location `json:"to"`
	// Claims are the claims of the backup, as namespace/name. It is empty if no backup is planned.
	Claims []string `json:"claims,omitempty"`
	// Room is the space that is available, in bytes. The estimate is only as exact as that requires.
	Room int64 `json:"room"`
	// Expendable are the sets that may be deleted to make room.
	Expendable []string `json:"expendable,omitempty"`
}

// Estimated is the result of an estimate.
type Estimated struct {
	// Needs begins with the smallest volume.
	Needs []Need `json:"needs,omitempty"`
	// Freeable is the space that the expendable sets take, in bytes. It is 0 if all needs fit without it.
	Freeable int64 `json:"freeable,omitempty"`
}

// Need is the space that the next backup of a volume takes.
type Need struct {
	Claim string `json:"claim"`
	// Bytes is 0 if the node has not measured the volume. Its backup then reports the cause.
	Bytes int64 `json:"bytes"`
}

// Total returns the sum of all needs.
func (e Estimated) Total() (bytes int64) {
	for _, n := range e.Needs {
		bytes += n.Bytes
	}
	return bytes
}
