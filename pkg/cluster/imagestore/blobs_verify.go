package imagestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/containerd/log"
	"github.com/opencontainers/go-digest"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// versionOf identifies the content that the file of a blob has now.
func versionOf(d digest.Digest, info fs.FileInfo) string {
	return fmt.Sprint(d, info.Size(), info.ModTime().UnixNano())
}

// verify returns fs.ErrNotExist unless a file has the content of a blob. It deletes the file only if it
// has read all of it, and no process is writing it.
func (b *blobs) verify(ctx context.Context, file *os.File, info fs.FileInfo, want digest.Digest) error {
	got, err := want.Algorithm().FromReader(io.NewSectionReader(file, 0, info.Size()))
	switch {
	case errors.Is(err, unix.EIO): // it may pass, and this may be the only copy
		b.markUnreadable(ctx, versionOf(want, info), err)
		return fmt.Errorf("blob %s is unreadable: %w", want, fs.ErrNotExist)
	case err != nil:
		return err
	case got == want:
		b.unreadable.Delete(versionOf(want, info))
		return nil
	case isBeingWritten(file):
		return fmt.Errorf("blob %s is incomplete: %w", want, fs.ErrNotExist)
	}
	now, err := os.Stat(file.Name())
	unchanged := err == nil && os.SameFile(info, now) && versionOf(want, now) == versionOf(want, info)
	if unchanged { // an import may have replaced it
		log.G(ctx).WithField("path", file.Name()).Error("deleting damaged blob of an imported image")
		if err := atomicfile.Remove(file.Name()); err != nil {
			return err
		}
	}
	b.damaged()
	return fmt.Errorf("blob %s was damaged: %w", want, fs.ErrNotExist)
}

// markUnreadable makes the server replace a file with the copy of another one, if there is any.
func (b *blobs) markUnreadable(ctx context.Context, version string, cause error) {
	_, known := b.unreadable.Get(version)
	b.unreadable.Set(version, nil, unreadableFor)
	if !known { // the synchronization reads manifests, too, and must not wake itself for ever
		log.G(ctx).WithError(cause).Error("failed to read blob of an imported image")
		b.damaged()
	}
}

// isBeingWritten reports whether a process has opened a file for writing, such as the user's cp. The
// kernel then refuses a read lease.
func isBeingWritten(file *os.File) bool {
	_, err := unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	if err == nil {
		_, _ = unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_UNLCK) // it also ends with the file
	}
	return errors.Is(err, unix.EAGAIN)
}
