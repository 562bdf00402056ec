package copies

import (
	"errors"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestChoiceWaitsIfSilentNodeCouldChangeIt(t *testing.T) {
	t.Parallel()
	volume := Identity{Volume: testVolume, Origin: testVolume}
	saved := Copy{Kind: Backup, State: Usable, Identity: volume, Time: noon}
	saved.Backup.Set = "first"
	deleted := Copy{Kind: Trash, State: Usable, Identity: volume, Time: noon, Node: "server"}
	deleted.Entry.ID = "entry"
	both := []Copy{saved, deleted}
	for name, c := range map[string]struct {
		all   []Copy
		rule  Rule
		facts Facts
		waits bool
	}{
		"the newest copy":               {all: both, waits: true},
		"no copy":                       {waits: true},
		"the last entry":                {all: both, rule: Rule{Wants: Trash}, waits: true},
		"a preference for the newest":   {all: both, rule: Rule{Wants: Backup, Prefer: PreferNewest}, waits: true},
		"a snapshot without the volume": {all: both, rule: Rule{Wants: Backup, Snapshot: "other", OrNewest: true}, waits: true},
		"a snapshot with the volume":    {all: both, rule: Rule{Wants: Backup, Snapshot: "first", OrNewest: true}},
		"a backup":                      {all: both, rule: Rule{Wants: Backup}},
		"a preference for a backup":     {all: both, rule: Rule{Prefer: PreferBackup}},
		"a named entry":                 {all: both, rule: Rule{Wants: Trash, Entry: "entry"}},
		"a lost node":                   {all: both, facts: Facts{Lost: map[string]bool{"former": true}}},
		"a fenced node":                 {all: both, facts: Facts{Fenced: map[string][]string{"shop/db": {"former"}}}},
	} {
		c.facts.Homes = map[string][]string{"shop/db": {"former"}}
		c.facts.Nodes = map[string]Node{"former": {Err: errors.New("no tunnel")}, "unrelated": {Err: errors.New("no tunnel")}}
		choice, err := c.facts.Choose("shop/db", c.all, c.rule)
		if errors.Is(err, ErrAwaitsNode) != c.waits || errors.Is(err, ErrNoCopy) {
			t.Errorf("%s: the error is %v, want a wait: %t", name, err, c.waits)
		}
		if notes := strings.Join(choice.Notes(), "; "); !strings.Contains(notes, "former") || strings.Contains(notes, "unrelated") {
			t.Errorf("%s: the notes are %q, want only the former node", name, notes)
		}
	}
}

func TestSourceOfMoveIsTakenOnlyByNameWhileTargetMissesDisk(t *testing.T) {
	t.Parallel()
	source := Copy{Kind: Trash, State: Usable, Identity: Identity{Volume: testVolume, Origin: testVolume}, Time: noon, Node: "server"}
	source.Entry.ID = "entry"
	source.Entry.Reason = volumedir.VolumeMoved
	source.Entry.MovedTo = "server"
	facts := Facts{Servers: map[string]bool{"server": true}, Nodes: map[string]Node{"server": {AwayDirs: []string{"/mnt/fast"}}}}
	for _, rule := range []Rule{{}, {Wants: Trash}, {Wants: Backup, Prefer: PreferNewest}} {
		if _, err := facts.Choose("shop/db", []Copy{source}, rule); !errors.Is(err, ErrAwaitsNode) || !strings.Contains(err.Error(), "/mnt/fast") {
			t.Errorf("%+v: the error is %v, want a wait for the disk", rule, err)
		}
	}
	if _, err := facts.Choose("shop/db", []Copy{source}, Rule{Wants: Trash, Entry: "entry"}); err != nil {
		t.Error(err)
	}
}
