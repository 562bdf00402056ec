package volumedir

import "slices"

// NodeLost is the reason for data that a node has kept while its claim went on with another copy, as
// after the loss of that node.
const NodeLost Reason = "lost"

// Expendable reports whether kelp may delete the entry when it is old or space is short. An entry whose
// reason is unknown stays.
func (e Entry) Expendable() bool {
	switch e.Reason {
	case ClaimDeleted, DataReplaced, VolumeMoved, Converted, StandbyEnded:
		return true
	}
	return false
}

// IsUnreadable reports whether the description of the entry is missing or damaged.
func (e Entry) IsUnreadable() bool { return e.Reason == "" }

// ListExpendable is List without the entries that only a person may delete.
func (t Trash) ListExpendable() ([]Entry, error) {
	all, err := t.List()
	return slices.DeleteFunc(all, func(e Entry) bool { return !e.Expendable() }), err
}
