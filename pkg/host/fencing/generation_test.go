package fencing

import (
	"testing"
	"time"
)

func TestMachinesAcceptNoOlderGeneration(t *testing.T) {
	t.Parallel()
	now := time.Now()
	restored := Epoch{}.Next("restore", "one", now)
	later := Epoch{}.Next("restore", "two", now.Add(time.Hour))
	for name, c := range map[string]struct {
		seen, server Generation
		want         bool
	}{
		"the same":                        {Generation{Stage: SQLite}, Generation{Stage: SQLite}, true},
		"after the move to etcd":          {Generation{Stage: SQLite}, Generation{Stage: Shared}, true},
		"a copy from before the move":     {Generation{Stage: Shared}, Generation{Stage: SQLite}, false},
		"a copy from before others came":  {Generation{Stage: Shared}, Generation{Stage: SingleMember}, false},
		"a server that is joining":        {Generation{Stage: Shared}, Generation{}, true},
		"a restore into SQLite":           {Generation{Stage: Shared}, Generation{Epoch: restored, Stage: SQLite}, true},
		"a copy from before a restore":    {Generation{Epoch: restored, Stage: SQLite}, Generation{Stage: Shared}, false},
		"a later restore on a new server": {Generation{Epoch: restored}, Generation{Epoch: later}, true},
		"... and the server before it":    {Generation{Epoch: later}, Generation{Epoch: restored}, false},
		"a copy from before a rotation":   {Generation{Stage: SQLite}, Generation{Stage: SQLite, CA: "old"}, false},
		"a restore with the old CAs":      {Generation{Stage: SQLite}, Generation{Epoch: restored, CA: "old"}, true},
	} {
		server, found := Decode(c.server.Encode())
		if err := c.seen.Accept(server, []string{"old"}); !found || (err == nil) != c.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
