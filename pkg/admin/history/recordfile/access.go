package recordfile

import (
	"database/sql"
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
)

// Batch is what one transaction writes.
type Batch struct {
	Samples []record.Sample // Write sums up their smallest things in place
	Events  []period.Event
	// Incidents are added or updated.
	Incidents []period.Incident
	Marks     record.Marks // nil leaves them as they are
}

// Write adds a batch. If the file is damaged, it sets that aside and writes to a new one.
func (f *File) Write(b Batch) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	write := func(tx *sql.Tx) error { return f.write(tx, b) }
	err := f.use(write)
	if err != nil && isDamage(err) {
		err = f.use(write)
	}
	if err == nil {
		f.notices = nil
	}
	return err
}

func (f *File) write(tx *sql.Tx, b Batch) error {
	for _, s := range b.Samples {
		if err := f.addSample(tx, s); err != nil {
			return err
		}
	}
	if b.Marks != nil {
		if err := writeMarks(tx, b.Marks); err != nil {
			return err
		}
	}
	if err := putIncidents(tx, b.Incidents); err != nil {
		return err
	}
	return addEvents(tx, slices.Concat(f.notices, b.Events))
}

// Read returns some records. A file that does not exist has none.
func (f *File) Read(s record.Selection) (e record.Extract, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, err := os.Stat(f.path()); errors.Is(err, fs.ErrNotExist) {
		f.close()
		return e, nil
	}
	err = f.use(func(tx *sql.Tx) error { return f.read(tx, s, &e) })
	return e, err
}

func (f *File) read(tx *sql.Tx, s record.Selection, into *record.Extract) (err error) {
	if s.Resume {
		last, err := fine.head(tx)
		if err != nil {
			return err
		}
		into.Last = last.start
		into.Marks, err = readMarks(tx)
		return err
	}
	if s.View {
		into.Marks, err = readMarks(tx)
		if err != nil {
			return err
		}
		into.Incidents, err = readIncidents(tx, s)
		if err != nil {
			return err
		}
		into.Events, err = readEvents(tx, s)
		if err != nil {
			return err
		}
	}
	return f.readFrames(tx, s, into)
}
