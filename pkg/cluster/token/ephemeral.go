package token

import "regexp"

// ephemeralPrefix starts the ID of a token for machines that come and go. The property is in the ID
// so that a machine can tell from its own token.
const ephemeralPrefix = "ephemeral-"

var ephemeralID = regexp.MustCompile(`^` + ephemeralPrefix + `[a-z2-7]{10}$`)

// IsEphemeral reports whether an ID is that of a token that was created with Record.Ephemeral.
func IsEphemeral(id string) bool { return ephemeralID.MatchString(id) }

// record returns the Record of an entry, without its secret.
func (e entry) record() Record {
	e.Ephemeral = IsEphemeral(e.ID)
	return e.Record
}
