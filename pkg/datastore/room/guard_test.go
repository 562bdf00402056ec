package room

import (
	"errors"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
)

func TestLastRoomIsKeptForWritesThatEndShortage(t *testing.T) {
	const room = 32 << 20
	for name, c := range map[string]struct {
		write Write
		needs int64 // bytes of the room
	}{
		"a new pod":           {Write{Key: "/registry/pods/a/b", Size: 5000, Creates: true}, room / 2},
		"a large change":      {Write{Key: "/registry/configmaps/a/b", Size: 500_000}, room / 2},
		"scaling":             {Write{Key: "/registry/deployments/a/b", Size: 5000}, room / 8},
		"the lease of a boot": {Write{Key: "/registry/masterleases/10.0.0.1", Size: 100, Creates: true}, room / 8},
		"a document of kelp":  {Write{Key: "/kelp/accepted", Size: 100_000, Creates: true}, room / 8},
		"a deletion":          {Write{Key: "/registry/pods/a/b", Deletes: true}, 0},
		"a compaction":        {Write{Key: "compact_rev_key", Size: 8}, 0},
	} {
		if !levelOf(c.needs, room).accepts(c.write) {
			t.Errorf("%s is rejected with %d bytes left", name, c.needs)
		}
		if c.needs > 0 && levelOf(c.needs-1, room).accepts(c.write) {
			t.Errorf("%s is accepted with less than %d bytes left", name, c.needs)
		}
	}
}

func TestFailureIsReportedUntilWritesWork(t *testing.T) {
	var g Guard
	start := time.Now()
	for _, step := range []struct {
		name  string
		after time.Duration
		err   error
		want  health.Code
	}{
		{"an error that is no fault of the disk", 0, errors.New("context canceled"), ""},
		{"a full disk", 0, errors.New("database or disk is full"), health.DiskFull},
		{"a small write in between", time.Second, nil, health.DiskFull},
		{"another error", time.Hour, errors.New("context canceled"), health.DiskFull},
		{"a later write", time.Hour, nil, ""},
		{"a broken disk", time.Hour, errors.New("disk I/O error"), health.DiskFailing},
	} {
		g.record(Write{}, step.err, start.Add(step.after))
		if level, fault := g.State(); fault != step.want || (level == Failing) != (step.want != "") {
			t.Errorf("after %s: level %d with %q, want %q", step.name, level, fault, step.want)
		}
	}
}
