package backup

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

var noon = time.Date(2025, 11, 24, 12, 0, 0, 0, time.UTC)

// drop writes a snapshot and its description to a directory.
func drop(t *testing.T, d Dir, e Entry) Entry {
	t.Helper()
	e.Location = d.Path(e.Name)
	if err := os.WriteFile(e.Location, []byte("content"), 0o600); err != nil {
		t.Fatal(err)
	}
	if e.Size == 0 {
		e.Size = int64(len("content"))
	}
	text, err := json.Marshal(e)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(e.Location+descriptionSuffix, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return e
}

func entry(name, reason, node string, age time.Duration) Entry {
	return Entry{Name: name + compressed, Metadata: snapshotfile.Metadata{Reason: reason, Node: node, Created: noon.Add(-age)}}
}

func names(list []Entry) string {
	var all []string
	for _, e := range list {
		all = append(all, objectName(e.Name))
	}
	return strings.Join(all, " ")
}

func TestRetention(t *testing.T) {
	t.Parallel()
	var list []Entry
	for i := range 5 { // the oldest first
		list = append(list, entry(fmt.Sprint(i), Scheduled, "one", time.Duration(5-i)*24*time.Hour))
	}
	pinned, invalid := list[0], list[1]
	pinned.Pinned, invalid.Problem = true, "corrupt"
	for name, c := range map[string]struct {
		r    Retention
		list []Entry
		want string
	}{
		"no snapshots":                 {Retention{Keep: 2}, nil, ""},
		"too many":                     {Retention{Keep: 2}, list, "0 1 2"},
		"exactly the limit":            {Retention{Keep: 5}, list, ""},
		"no limit":                     {Retention{}, list, ""},
		"too old":                      {Retention{MaxAge: 72 * time.Hour}, list, "0 1"},
		"the newest are never too old": {Retention{MaxAge: time.Hour}, list, "0 1"},
		"pinned":                       {Retention{Keep: 1}, []Entry{pinned, list[2], list[3]}, "2"},
		"invalid ones are ignored":     {Retention{Keep: 1}, []Entry{invalid, list[2], list[3]}, "2"},
		"on-demand":                    {Retention{Keep: 1}, []Entry{entry("a", OnDemand, "one", time.Hour), list[3], list[4]}, "3"},
		"of another server":            {Retention{Keep: 1}, []Entry{entry("b", Scheduled, "two", time.Hour), list[4]}, ""},
	} {
		if got := names(c.r.surplus(c.list, serverOne, noon)); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// List returns the snapshots from the oldest to the newest, with their problems. Prune deletes
// files and descriptions.
func TestDir(t *testing.T) {
	t.Parallel()
	d := Dir(t.TempDir())
	if list, err := Dir(t.TempDir() + "/none").List(); err != nil || len(list) != 0 {
		t.Errorf("missing directory: %v, %v", list, err)
	}
	drop(t, d, entry("b", Scheduled, "one", time.Hour))
	drop(t, d, entry("a", Scheduled, "one", 2*time.Hour))
	shorter := entry("c", OnDemand, "one", time.Minute)
	shorter.Size = 100
	drop(t, d, shorter)
	for _, name := range []string{"d" + extension, "e" + compressed + partialSuffix, "notes.txt"} {
		if err := os.WriteFile(d.Path(name), []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	list, err := d.List()
	if err != nil || names(list) != "a b c d" {
		t.Fatalf("%q, %v", names(list), err)
	}
	if list[0].Problem != "" || list[1].Problem != "" || !strings.Contains(list[2].Problem, "file has 7 bytes, want 100") || !strings.Contains(list[3].Problem, "description file is missing") {
		t.Errorf("problems: %+v", list)
	}
	deleted, err := d.prune(Retention{Keep: 1}, serverOne, noon)
	if err != nil || names(deleted) != "a" {
		t.Errorf("pruned %q, %v", names(deleted), err)
	}
	if _, err := os.Stat(d.Path("a"+compressed) + descriptionSuffix); !os.IsNotExist(err) {
		t.Errorf("the description still exists: %v", err)
	}
	for _, name := range []string{"notes.txt", "../b" + compressed, "/etc/passwd", "none" + compressed} {
		if err := d.Delete(name); err == nil {
			t.Errorf("Delete accepts %s", name)
		}
	}
	if err := removeAbandoned(d.Path("*"+partialSuffix), time.Now()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(d.Path("e" + compressed + partialSuffix)); err != nil {
		t.Errorf("a file that is being written was removed: %v", err)
	}
	if err := removeAbandoned(d.Path("*"+partialSuffix), time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(d.Path("e" + compressed + partialSuffix)); !os.IsNotExist(err) {
		t.Errorf("a file of an interrupted process still exists: %v", err)
	}
}

// The first snapshot after a start is due at the next time of the schedule, or soon if one was
// missed.
func TestFirstDue(t *testing.T) {
	t.Parallel()
	schedule, err := cron.ParseStandard("0 */6 * * *")
	if err != nil {
		t.Fatal(err)
	}
	now := noon.Add(time.Hour) // the last time was at noon
	for name, c := range map[string]struct {
		existing []Entry
		from     time.Time
	}{
		"no snapshots":                           {nil, noon.Add(6 * time.Hour)},
		"none missed":                            {[]Entry{entry("a", Scheduled, "one", -time.Minute)}, noon.Add(6 * time.Hour)},
		"one missed":                             {[]Entry{entry("a", Scheduled, "one", 6*time.Hour)}, now},
		"one missed, with a newer on-demand one": {[]Entry{entry("a", Scheduled, "one", 6*time.Hour), entry("b", OnDemand, "one", 0)}, now},
		"one from the future":                    {[]Entry{entry("a", Scheduled, "one", -48*time.Hour)}, noon.Add(6 * time.Hour)},
	} {
		cfg := config.Default()
		cfg.Snapshots.Dir = t.TempDir()
		s := NewScheduler(cfg, "", "")
		s.now = func() time.Time { return now }
		for _, e := range c.existing {
			drop(t, s.dir, e)
		}
		due := s.firstDue(schedule)
		if due.Before(c.from) || due.After(c.from.Add(time.Duration(cfg.Snapshots.Jitter))) {
			t.Errorf("%s: due at %s, want %s or up to the jitter later", name, due, c.from)
		}
	}
}

// The Snapshot objects of this server match the directory. Those of other servers remain unchanged.
func TestObjects(t *testing.T) {
	t.Parallel()
	c, list := fakeCluster("one", "gone"), []Entry{entry("a", Scheduled, "one", time.Hour), entry("b", OnDemand, "one", 0)}
	list[1].Problem = "file has 7 bytes, want 100"
	for range 2 { // the second call changes nothing
		if err := c.sync(t.Context(), list); err != nil {
			t.Fatal(err)
		}
	}
	objects, err := c.objects(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for name, o := range objects {
		found = append(found, name+"="+o.Status.State)
	}
	slices.Sort(found)
	if got := strings.Join(found, " "); got != "a=Good b=Failed" {
		t.Errorf("objects %q", got)
	}
	c.node = "two"
	if others, err := c.objects(t.Context()); err != nil || len(others) != 1 {
		t.Errorf("objects of the other server: %v, %v", others, err)
	}
}
