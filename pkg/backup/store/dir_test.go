package store

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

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
	return Entry{Name: name + Compressed, Metadata: snapshotfile.Metadata{Reason: reason, Node: node, Created: noon.Add(-age)}}
}

func names(list []Entry) string {
	var all []string
	for _, e := range list {
		all = append(all, ObjectName(e.Name))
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
		r    retention
		list []Entry
		want string
	}{
		"no snapshots":                 {retention{Keep: 2}, nil, ""},
		"too many":                     {retention{Keep: 2}, list, "0 1 2"},
		"exactly the limit":            {retention{Keep: 5}, list, ""},
		"no limit":                     {retention{}, list, ""},
		"too old":                      {retention{MaxAge: 72 * time.Hour}, list, "0 1"},
		"the newest are never too old": {retention{MaxAge: time.Hour}, list, "0 1"},
		"pinned":                       {retention{Keep: 1}, []Entry{pinned, list[2], list[3]}, "2"},
		"invalid ones are ignored":     {retention{Keep: 1}, []Entry{invalid, list[2], list[3]}, "2"},
		"on-demand":                    {retention{Keep: 1}, []Entry{entry("a", OnDemand, "one", time.Hour), list[3], list[4]}, "3"},
		"of another server":            {retention{Keep: 1}, []Entry{entry("b", Scheduled, "two", time.Hour), list[4]}, ""},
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
	for _, name := range []string{"d" + Extension, "e" + Compressed + partialSuffix, "notes.txt", "photos.tar.partial"} {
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
	deleted, err := d.prune(retention{Keep: 1}, serverOne, noon)
	if err != nil || names(deleted) != "a" {
		t.Errorf("pruned %q, %v", names(deleted), err)
	}
	if _, err := os.Stat(d.Path("a"+Compressed) + descriptionSuffix); !os.IsNotExist(err) {
		t.Errorf("the description still exists: %v", err)
	}
	for _, name := range []string{"notes.txt", "../b" + Compressed, "/etc/passwd", "none" + Compressed} {
		if err := d.Delete(name); err == nil {
			t.Errorf("Delete accepts %s", name)
		}
	}
	if err := d.removePartial(time.Now()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(d.Path("e" + Compressed + partialSuffix)); err != nil {
		t.Errorf("a file that is being written was removed: %v", err)
	}
	if err := d.removePartial(time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(d.Path("e" + Compressed + partialSuffix)); !os.IsNotExist(err) {
		t.Errorf("a file of an interrupted process still exists: %v", err)
	}
	if _, err := os.Stat(d.Path("photos.tar.partial")); err != nil {
		t.Errorf("the file of another program was removed: %v", err)
	}
}
