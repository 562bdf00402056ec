package node

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// The extended attributes with ACLs.
const accessACL, defaultACL = "system.posix_acl_access", "system.posix_acl_default"

// locate opens the directory of a path, which the caller closes. It creates those that an archive does
// not list, and follows no links.
func (u *unpacker) locate(name string) (file, error) {
	if !filepath.IsLocal(name) {
		return file{}, fmt.Errorf("%s is outside the volume", quotePath(name))
	}
	const flags = unix.O_DIRECTORY | unix.O_NOFOLLOW | unix.O_CLOEXEC
	parts := strings.Split("./"+path.Clean(name), "/")
	f := file{dir: int(u.top.Fd()), name: parts[len(parts)-1], path: name}
	for i, part := range parts[:len(parts)-1] {
		inner, err := unix.Openat(f.dir, part, flags, 0)
		if errors.Is(err, unix.ENOENT) {
			if err = cmp.Or(unix.Mkdirat(f.dir, part, 0), unix.Fchmodat(f.dir, part, 0o755, 0)); err == nil {
				inner, err = unix.Openat(f.dir, part, flags, 0)
			}
		}
		if i > 0 {
			_ = unix.Close(f.dir) // only read
		}
		if err != nil {
			return file{}, fmt.Errorf("open %s without following links: %w", quotePath(part), err)
		}
		f.dir = inner
	}
	return f, nil
}

// write creates a file, and reads it back.
func (u *unpacker) write(ctx context.Context, h header) error {
	f, err := u.locate(h.Path)
	if err != nil {
		return err
	}
	defer unix.Close(f.dir)
	var parent unix.Stat_t
	if err := unix.Fstat(f.dir, &parent); err != nil || h.SameAs == h.Path { // tar was given a file twice
		return err
	}
	if err := u.create(f, h); err != nil {
		return err
	}
	if err := unix.UtimesNanoAt(f.dir, ".", []unix.Timespec{parent.Atim, parent.Mtim}, 0); err != nil || h.SameAs != "" {
		return err
	}
	var sum []byte
	if h.is(unix.S_IFREG) {
		if sum, err = u.fill(f, h.Size); err != nil {
			return err
		}
	}
	if err := setMetadata(f, h); err != nil {
		return err
	}
	return u.reader.verify(ctx, f, h, sum)
}

// create creates an empty file. As in tar, it replaces an earlier one, but no directory.
func (u *unpacker) create(f file, h header) error {
	switch err := unix.Unlinkat(f.dir, f.name, 0); {
	case errors.Is(err, unix.EISDIR) && h.is(unix.S_IFDIR):
		return nil
	case err != nil && !errors.Is(err, unix.ENOENT):
		return err
	case h.SameAs != "":
		first, err := u.locate(h.SameAs)
		if err != nil {
			return err
		}
		defer unix.Close(first.dir)
		return os.NewSyscallError("link", unix.Linkat(first.dir, first.name, f.dir, f.name, 0))
	case h.is(unix.S_IFDIR):
		return unix.Mkdirat(f.dir, f.name, 0o700)
	case h.is(unix.S_IFLNK):
		return unix.Symlinkat(h.Target, f.dir, f.name)
	}
	return unix.Mknodat(f.dir, f.name, h.Mode&unix.S_IFMT|0o600, 0)
}

// fill writes the blocks of a file, and returns the sum that they have in the source.
func (u *unpacker) fill(f file, size int64) (sum []byte, err error) {
	content, err := f.open(unix.O_WRONLY)
	if err != nil {
		return nil, err
	}
	var r record
	for err == nil && r.Sum == nil {
		if r, err = u.next(); err == nil {
			_, err = content.WriteAt(r.Block, r.Offset)
		}
	}
	return r.Sum, cmp.Or(err, content.Truncate(size), content.Close())
}

// setMetadata starts with the owner, whose change clears the setuid bit and capabilities.
func setMetadata(f file, h header) error {
	if err := unix.Fchownat(f.dir, f.name, h.UID, h.GID, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return fmt.Errorf("set owner: %w", err)
	}
	for _, inherited := range []string{accessACL, defaultACL} {
		_ = unix.Lremovexattr(f.procPath(), inherited) // verify finds one that has stayed
	}
	for name, value := range h.Attributes {
		if err := unix.Lsetxattr(f.procPath(), name, []byte(value), 0); err != nil {
			return fmt.Errorf("set extended attribute %q: %w", name, err)
		}
	}
	if !h.is(unix.S_IFLNK) {
		if err := unix.Fchmodat(f.dir, f.name, h.Mode&^unix.S_IFMT, 0); err != nil {
			return fmt.Errorf("set mode: %w", err)
		}
	}
	at, err := unix.TimeToTimespec(h.Modified)
	if err != nil {
		return err
	}
	return unix.UtimesNanoAt(f.dir, f.name, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
}

// verify compares a file with its source, but not the time, which file systems round.
func (r *fileReader) verify(ctx context.Context, f file, want header, sum []byte) error {
	if err := unix.Fstatat(f.dir, f.name, &f.status, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return err
	}
	got, err := r.headerOf(f)
	hash := sha256.New()
	if err == nil && got.is(unix.S_IFREG) {
		err = r.eachBlock(ctx, f, blocksTo(hash))
	}
	var part string
	switch {
	case err != nil:
		return fmt.Errorf("verify copy: %w", err)
	case got.Size != want.Size, got.Target != want.Target, got.is(unix.S_IFREG) && !bytes.Equal(hash.Sum(nil), sum):
		part = "content"
	case got.UID != want.UID, got.GID != want.GID:
		part = "owner"
	case got.Mode != want.Mode && !got.is(unix.S_IFLNK):
		part = "mode"
	case !maps.Equal(got.Attributes, want.Attributes):
		part = "extended attributes"
	default:
		return nil
	}
	return fmt.Errorf("the copy differs from the source in its %s", part)
}
