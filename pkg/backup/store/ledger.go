package store

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// lossShownFor is how long a loss is reported after kelp has repaired it, or has given up the copy. Its
// cause, such as a lifecycle rule, still needs an operator.
const lossShownFor = 24 * time.Hour

// ledger is what a server has seen of the objects that it checks. It is the second record that tells an
// emptied folder from a new one.
type ledger struct {
	URL     string          `json:"url"`
	Checked time.Time       `json:"checked,omitzero"`
	Objects map[string]seen `json:"objects"`
	Lost    []string        `json:"lost,omitempty"`
	LostAt  time.Time       `json:"lostAt,omitzero"`
}

// seen is a snapshot or a blob in the bucket.
type seen struct {
	Copied  time.Time `json:"copied"`
	SHA256  string    `json:"sha256,omitempty"` // of the content of a snapshot
	Own     bool      `json:"own,omitempty"`    // a snapshot that no other server deletes
	Read    time.Time `json:"read,omitzero"`
	Damaged bool      `json:"damaged,omitempty"` // or missing, for a blob
}

func ledgerFile(p config.Paths) string {
	return filepath.Join(filepath.Dir(p.Epoch), "bucket-checks.json")
}

// readLedger returns an empty ledger if the file is damaged, or is about another folder.
func readLedger(p config.Paths, url string) (l ledger) {
	if _, err := atomicfile.ReadJSON(ledgerFile(p), &l); err != nil || l.URL != url {
		return ledger{URL: url}
	}
	return l
}

func (l *ledger) write(p config.Paths) error {
	return cmp.Or(atomicfile.MkdirAll(filepath.Dir(ledgerFile(p)), 0o700), atomicfile.WriteJSON(ledgerFile(p), l))
}

// compare replaces the objects by those that the chosen snapshots need, and records what was lost.
func (l *ledger) compare(in inventory, node string, chosen func(snapshotfile.Metadata) bool, now time.Time) {
	next := map[string]seen{}
	add := func(name string, size int64, s seen) {
		c, found := in.object(name)
		before, known := l.Objects[name]
		if s.Copied = c.Copied; before.Copied.Equal(c.Copied) {
			s.Read, s.Damaged = before.Read, before.Damaged
		}
		s.Damaged = s.Damaged || c.Size != size
		if s.Damaged && known && !before.Damaged {
			l.lose(name, now)
		}
		if found || known { // the upload reports a blob that has never arrived
			next[name] = s
		}
	}
	for name, d := range in.described {
		if _, hasCopy := in.files[name]; !hasCopy || !chosen(d.Metadata) {
			continue
		}
		add(name, d.Size, seen{SHA256: d.SHA256, Own: d.Node == node})
		for blob, size := range d.Images {
			add(path.Join(imagesDir, path.Base(blob)), size, seen{})
		}
	}
	for name, before := range l.Objects {
		if before.Own && !before.Damaged && !in.hasSnapshot(name) {
			l.lose(name, now)
		}
	}
	l.Objects, l.Checked = next, now
}

func (in inventory) hasSnapshot(name string) bool {
	_, hasCopy := in.files[name]
	return hasCopy && in.described[name].Cluster != ""
}

func (l *ledger) lose(name string, now time.Time) {
	if due(l.LostAt, now, lossShownFor) {
		l.Lost = nil
	}
	l.Lost, l.LostAt = slices.Compact(slices.Sorted(slices.Values(append(l.Lost, name)))), now
}

// nextToRead returns the object whose check is due first, or "".
func (l *ledger) nextToRead(now time.Time, every time.Duration, skip func(string) bool) (next string) {
	for name, s := range l.Objects {
		if s.Damaged || !due(s.Read, now, every) || skip(name) {
			continue
		}
		if next == "" || s.Read.Before(l.Objects[next].Read) {
			next = name
		}
	}
	return next
}

// Proof is what a server has observed in the bucket.
type Proof struct {
	URL string `json:"url"`
	// Checked is when each snapshot and each blob of its images was last looked up with its size.
	Checked time.Time `json:"structureChecked,omitzero"`
	// Read is the time since which each of them was downloaded and authenticated, except for Unread.
	Read    time.Time `json:"dataChecked,omitzero"`
	Objects int       `json:"objects"`
	Unread  int       `json:"unread,omitempty"`
	Problem string    `json:"problem,omitempty"` // what is or was missing or damaged
	Damaged bool      `json:"damaged,omitempty"` // some of that still is
}

func (l *ledger) proof(now time.Time) Proof {
	p := Proof{URL: l.URL, Checked: l.Checked, Objects: len(l.Objects)}
	var damaged []string
	for name, s := range l.Objects {
		switch {
		case s.Damaged:
			damaged = append(damaged, name)
			p.Unread++
		case s.Read.IsZero():
			p.Unread++
		default:
			p.Read = earlier(p.Read, s.Read)
		}
	}
	slices.Sort(damaged)
	if p.Damaged = len(damaged) > 0; p.Damaged {
		p.Problem = fmt.Sprintf("missing or damaged in %s: %s", l.URL, firstOf(damaged))
	} else if !due(l.LostAt, now, lossShownFor) {
		p.Problem = fmt.Sprintf("found missing or damaged in %s: %s; kelp uploads again what this server still has", l.URL, firstOf(l.Lost))
	}
	return p
}

// earlier returns the earlier of two times that is not zero.
func earlier(a, b time.Time) time.Time {
	if b.IsZero() {
		return a
	}
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}
