package recordfile

import (
	"database/sql"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/record"
)

// ring is a table of frames.
type ring struct {
	table string
	size  int64
}

var (
	fine   = ring{"fine", int64(record.FineTime / time.Minute)}
	coarse = ring{"coarse", int64(record.CoarseTime/record.CoarseStep) + 1}
	// Late frames are never added up, because only a reader of all files can tell whether they count.
	late = ring{"late", 300}
)

// add writes a frame, and deletes the one that no longer fits.
func (r ring) add(tx *sql.Tx, f record.Frame, upto int64) error {
	const columns = " (start, mask, upto, checksum, rows) VALUES (?, ?, ?, ?, ?)"
	if _, err := tx.Exec("INSERT INTO "+r.table+columns, f.Start, f.Mask, upto, crc32.ChecksumIEEE(f.Rows), []byte(f.Rows)); err != nil {
		return err
	}
	_, err := tx.Exec("DELETE FROM "+r.table+" WHERE id <= last_insert_rowid() - ?", r.size)
	return err
}

// head describes the frame that was written last. It is zero for an empty ring.
type head struct {
	id, upto int64
	start    record.Minute
}

func (r ring) head(tx *sql.Tx) (h head, err error) {
	err = each(tx, []any{&h.id, &h.upto, &h.start}, func() {}, "SELECT id, upto, start FROM "+r.table+" ORDER BY id DESC LIMIT 1")
	return h, err
}

// read calls found for some frames, whose rows are valid only during the call. A damaged frame is a gap.
func (r ring) read(tx *sql.Tx, found func(record.Frame), condition string, args ...any) error {
	f := record.Frame{Late: r == late}
	var checksum int64
	var rows sql.RawBytes
	return each(tx, []any{&f.Start, &f.Mask, &checksum, &rows}, func() {
		if int64(crc32.ChecksumIEEE(rows)) == checksum {
			f.Rows = record.Rows(rows)
			found(f)
		}
	}, "SELECT start, mask, checksum, rows FROM "+r.table+" WHERE "+condition, args...)
}

func (f *File) addSample(tx *sql.Tx, s record.Sample) error {
	sum, err := coarse.head(tx)
	if err != nil {
		return err
	}
	weights := s.Cells.Limit(f.weights)
	rows, err := f.things.encode(tx, s.Cells, sum.id)
	if err != nil {
		return err
	}
	frame := record.Frame{Start: s.Minute, Mask: 1, Rows: rows}
	if s.Late {
		return late.add(tx, frame, 0)
	}
	f.weights = weights
	last, err := fine.head(tx)
	if err != nil {
		return err
	}
	if last.id > sum.upto && last.start.Floor(record.CoarseStep) != s.Minute.Floor(record.CoarseStep) {
		if err := f.fold(tx, sum, last); err != nil {
			return err
		}
	}
	return fine.add(tx, frame, 0)
}

// fold adds up the minutes since the last sum, which are all in one step.
func (f *File) fold(tx *sql.Tx, sum, last head) error {
	frame := record.Frame{Start: last.start.Floor(record.CoarseStep)}
	cells := record.Cells{}
	err := fine.read(tx, func(minute record.Frame) {
		frame.Mask |= 1 << uint(minute.Start-frame.Start)
		cells.Extend(minute.Rows, f.things.keys)
	}, "id > ? ORDER BY id", sum.upto)
	if err != nil {
		return err
	}
	cells.Limit(f.weights)
	frame.Rows, err = f.things.encode(tx, cells, sum.id)
	if err != nil {
		return err
	}
	if err := coarse.add(tx, frame, last.id); err != nil {
		return err
	}
	if sum.id%eraSlack != 0 {
		return nil
	}
	for _, table := range []string{"events", "incidents"} {
		if _, err := tx.Exec("DELETE FROM "+table+" WHERE era < ?", sum.id-coarse.size); err != nil {
			return err
		}
	}
	return f.things.expire(tx, sum.id-coarse.size)
}

func (f *File) readFrames(tx *sql.Tx, s record.Selection, into *record.Extract) error {
	into.Things = maps.Clone(f.things.keys)
	if len(s.Kinds) > 0 {
		maps.DeleteFunc(into.Things, func(_ uint64, k record.Key) bool { return !slices.Contains(s.Kinds, k.Kind) })
	}
	found := func(frame record.Frame) {
		if len(s.Kinds) > 0 {
			frame.Rows = frame.Rows.Only(into.Things)
		} else {
			frame.Rows = slices.Clone(frame.Rows)
		}
		into.Frames = append(into.Frames, frame)
	}
	const inPeriod = "start >= ? AND start < ?"
	if err := late.read(tx, found, inPeriod, s.From, s.To); err != nil {
		return err
	}
	if !s.Coarse {
		return fine.read(tx, found, inPeriod, s.From, s.To)
	}
	sum, err := coarse.head(tx)
	if err != nil {
		return err
	}
	if err := coarse.read(tx, found, inPeriod, s.From, s.To); err != nil {
		return err
	}
	return fine.read(tx, found, inPeriod+" AND id > ?", s.From, s.To, sum.upto)
}
