package shadow

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// chunk is how many bytes are compared and written at once.
const chunk = 128 << 10

// copyContent clones a file, or else writes what its earlier copy lacks, which takes need more bytes.
func (s *Shadow) copyContent(ctx context.Context, e *entry, need int64) (err error) {
	from, err := e.open(unix.O_RDONLY)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := os.OpenFile(s.pathOf(e), os.O_RDWR|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	if err := to.Truncate(e.Size); err != nil {
		return err
	}
	if unix.IoctlFileClone(int(to.Fd()), int(from.Fd())) == nil {
		return nil
	}
	if err := s.checkRoom(max(need, 0)); err != nil {
		return err
	}
	want, have := s.buffer[:chunk], s.buffer[chunk:]
	for offset := int64(0); ctx.Err() == nil; offset += chunk {
		if offset = min(nextData(from, offset), nextData(to, offset)); offset >= e.Size {
			return nil
		}
		n, err := from.ReadAt(want[:min(chunk, e.Size-offset)], offset)
		if err != nil && !errors.Is(err, io.EOF) { // it can shrink until the freeze
			return err
		}
		if _, err := to.ReadAt(have[:n], offset); err != nil {
			return err
		}
		if err := patch(to, offset, have[:n], want[:n]); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// patch writes the blocks that differ, and no others, so that holes take no space.
func patch(file *os.File, offset int64, have, want []byte) error {
	const block = 4096
	differs := func(at int) bool {
		end := min(at+block, len(want))
		return at < end && !bytes.Equal(have[at:end], want[at:end])
	}
	for start := 0; start < len(want); {
		end := start
		for differs(end) {
			end += block
		}
		if _, err := file.WriteAt(want[start:min(end, len(want))], offset+int64(start)); err != nil {
			return err
		}
		start = end + block
	}
	return nil
}

// nextData returns the end of the hole at an offset, or the offset.
func nextData(file *os.File, offset int64) int64 {
	data, err := file.Seek(offset, unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) {
		return math.MaxInt64
	}
	return max(data, offset) // some file systems cannot find holes
}
