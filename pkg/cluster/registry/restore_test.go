package registry

import (
	"testing"
	"time"
)

func TestRestoreAcceptsOnlyKeysThatWereNotRevoked(t *testing.T) {
	t.Parallel()
	record := func(state State, key string, joined int64) Machine {
		return Machine{Name: "a", State: state, Keys: []string{key}, Joined: time.Unix(joined, 0)}
	}
	member := record(Joined, "old", 2)
	for name, c := range map[string]struct {
		saved, last Machine
		restoring   bool
		state       State
		accepts     string
	}{
		"unchanged":                  {member, member, false, Joined, "old"},
		"evicted":                    {member, record(Evicted, "old", 2), false, Evicted, ""},
		"replaced":                   {member, record(Joined, "new", 3), false, Joined, "new"},
		"its Node was deleted":       {member, record(Leaving, "old", 2), false, Joined, "old"},
		"joined later":               {Machine{}, member, false, "", ""},
		"joined later, and evicted":  {Machine{}, record(Evicted, "old", 2), false, Evicted, ""},
		"evicted before it rejoined": {member, record(Evicted, "old", 1), false, Joined, "old"},
		"evicted, and restores":      {member, record(Evicted, "old", 2), true, Joined, ""},
	} {
		got, _ := KeepRevoked(c.saved, c.last, c.restoring)
		if got.State != c.state || got.AcceptsKey("old") != (c.accepts == "old") || got.AcceptsKey("new") != (c.accepts == "new") {
			t.Errorf("%s: got %+v", name, got)
		}
		if err := checkName(Request{Name: "a", Key: "old", Proof: OwnCertificate}, got, time.Now()); c.restoring && err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
