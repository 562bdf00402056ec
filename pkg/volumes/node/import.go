package node

import (
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// receive writes the files of an import beside a volume, and allows the swap.
func (t *task) receive(ctx context.Context, at job.Target) error {
	if !t.IfEmpty {
		t.Overrule = at.Path != "" // the user replaces a volume, as with a restore
	} else if err := t.reserve(at); err != nil {
		return fmt.Errorf("%w; --replace restarts its pods, and moves its files to the trash", err)
	}
	if err := t.checkDisk(at.Directory); err != nil {
		return err
	}
	staging := t.storage().Staging(at.Directory, t.Operation)
	dir, _, err := staging.Begin(ctx, false)
	if err != nil {
		return err
	}
	_ = unix.Removexattr(dir, defaultACL) // most have none
	if err := t.inboxes.Receive(ctx, t.Operation, func(r io.Reader) error { return unpack(ctx, r, filepath.Join(dir, "data")) }); err != nil {
		return err
	}
	return t.complete(ctx, staging)
}

// reserve keeps pods from a volume that is empty and unused, and returns an error for any other.
func (t *task) reserve(at job.Target) error {
	s := t.storage()
	if err := s.CheckEmpty(at.Directory); err != nil || at.Path == "" { // no pod can mount a new one
		return err
	}
	v, err := t.own(at)
	if err != nil || v.State != volumedir.Present {
		return cmp.Or(err, errors.New(v.Problem()))
	}
	if err := s.Hold(at.Directory); err != nil {
		return err
	}
	return s.CheckUnused(at.Directory)
}

// unpacker writes the stream of a Source. Its memory does not grow with the number of files.
type unpacker struct {
	top     *os.File
	in      *gob.Decoder
	reader  *fileReader
	records int
}

// unpack creates a directory with the files of a stream. Nothing else may write to it meanwhile.
func unpack(ctx context.Context, stream io.Reader, dir string) error {
	if err := cmp.Or(os.Mkdir(dir, 0), os.Chmod(dir, 0o777)); err != nil { // as a new volume, unless the source has a mode
		return err
	}
	top, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer top.Close()
	u := &unpacker{top: top, in: gob.NewDecoder(stream), reader: newFileReader()}
	for {
		r, err := u.next()
		if err != nil || r.End {
			return err
		}
		if r.Header == nil {
			continue
		}
		if err := u.write(ctx, *r.Header); err != nil {
			return fmt.Errorf("write %s: %w", quotePath(r.Header.Path), err)
		}
	}
}

// next returns the next record, or an error before the disk is down to its reserve.
func (u *unpacker) next() (r record, err error) {
	const checkEvery = 16
	r.Block = u.reader.block[:0]
	if err = u.in.Decode(&r); err == nil && u.records%checkEvery == 0 {
		err = disk.Check(u.top.Name(), r.Need+checkEvery*blockSize)
	}
	u.records++
	return r, err
}
