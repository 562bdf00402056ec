package token

import "testing"

// An older server drops the field when it rewrites the tokens.
func TestEphemeralFollowsFromTheID(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]bool{ephemeralPrefix + newID(): true, newID(): false, "agent": false, "ephemeral-\x1b[2Jabcdef": false} {
		if got := (entry{Record: Record{ID: id}}).record().Ephemeral; got != want {
			t.Errorf("%q: ephemeral is %t, want %t", id, got, want)
		}
	}
}
