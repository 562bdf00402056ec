package node

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sys/unix"
)

// endMarker is the number of zeros at the end of a tar archive.
const endMarker = 1024

// archive reads a tar archive.
type archive struct {
	ctx   context.Context // ends the wait for input
	input io.Reader
	plain zeroCounter
	files *tar.Reader
}

// ArchiveSource returns the files in a tar archive, which can be compressed. It reads the first header.
func ArchiveSource(ctx context.Context, input io.Reader) (_ *Source, err error) {
	a := &archive{ctx: ctx, input: input}
	if a.plain.Reader, err = decompress(bufio.NewReaderSize(a, blockSize)); err != nil {
		return nil, fmt.Errorf("decompress archive: %w", err)
	}
	a.files = tar.NewReader(&a.plain)
	first, err := a.files.Next()
	if errors.Is(err, io.EOF) {
		return nil, errors.New("the archive is empty")
	} else if err != nil {
		return nil, fmt.Errorf("want a tar archive, plain or compressed with gzip or zstd, or the directory that contains the file: %w", err)
	}
	s := &Source{}
	s.read = func(ctx context.Context) error {
		a.ctx = ctx
		err := a.addTo(s, first)
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return fmt.Errorf("the archive is truncated: %w", err)
		}
		return err
	}
	return s, nil
}

func decompress(r *bufio.Reader) (io.Reader, error) {
	switch start, _ := r.Peek(4); { // the next read fails, too
	case bytes.HasPrefix(start, []byte("\x1f\x8b")):
		return gzip.NewReader(r)
	case string(start) == "\x28\xb5\x2f\xfd":
		return zstd.NewReader(r, zstd.WithDecoderConcurrency(1)) // has nothing to close
	}
	return r, nil
}

// Read reads the input. Nothing else interrupts a read of the standard input.
func (a *archive) Read(p []byte) (int, error) {
	const milliseconds = 200
	for f, mayBlock := a.input.(*os.File); a.ctx.Err() == nil; {
		if !mayBlock {
			return a.input.Read(p)
		}
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLIN}}, milliseconds)
		mayBlock = ready == 0 || errors.Is(err, unix.EINTR)
	}
	return 0, a.ctx.Err()
}

func (a *archive) addTo(s *Source, entry *tar.Header) (err error) {
	for reader := newFileReader(); err == nil; entry, err = a.files.Next() {
		if err := a.addEntry(s, entry, reader); err != nil {
			return fmt.Errorf("read %s: %w", quotePath(entry.Name), err)
		}
		a.plain.zeros = 0
	}
	if !errors.Is(err, io.EOF) {
		return fmt.Errorf("read archive: %w", err)
	}
	if a.plain.zeros < endMarker { // Go accepts an archive that ends between two files
		return io.ErrUnexpectedEOF
	}
	rest, err := io.Copy(io.Discard, &a.plain) // also verifies the checksum of the compression
	if a.plain.zeros < endMarker+rest {
		return errors.New("data follows the end of the archive")
	}
	return err
}

func (a *archive) addEntry(s *Source, entry *tar.Header, r *fileReader) error {
	if entry.Typeflag == tar.TypeXGlobalHeader {
		return nil
	}
	h, err := headerOfEntry(entry)
	if err != nil {
		return err
	}
	return s.add(h, func(take blockFunc) (err error) {
		for offset := int64(0); offset < h.Size && err == nil; offset += blockSize {
			var n int
			if n, err = io.ReadFull(a.files, r.block[:min(blockSize, h.Size-offset)]); err == nil {
				err = cmp.Or(r.unlessZeros(offset, n, take), a.ctx.Err())
			}
		}
		return err
	})
}

var tarTypes = map[byte]uint32{
	tar.TypeReg: unix.S_IFREG, tar.TypeGNUSparse: unix.S_IFREG, tar.TypeLink: unix.S_IFREG, tar.TypeDir: unix.S_IFDIR,
	tar.TypeSymlink: unix.S_IFLNK, tar.TypeFifo: unix.S_IFIFO, tar.TypeChar: unix.S_IFCHR, tar.TypeBlock: unix.S_IFBLK,
}

func headerOfEntry(e *tar.Header) (header, error) {
	h := header{
		Path: path.Clean(e.Name), Mode: tarTypes[e.Typeflag] | uint32(e.Mode&0o7777), UID: e.Uid, GID: e.Gid,
		Modified: e.ModTime.UTC(), Attributes: map[string]string{},
	}
	switch e.Typeflag {
	case tar.TypeReg, tar.TypeGNUSparse:
		h.Size = e.Size
	case tar.TypeLink:
		h.SameAs = path.Clean(e.Linkname)
	case tar.TypeSymlink:
		h.Target = e.Linkname
	case tar.TypeChar, tar.TypeBlock:
		h.Device = unix.Mkdev(uint32(e.Devmajor), uint32(e.Devminor))
	case tar.TypeDir, tar.TypeFifo:
	default:
		return h, fmt.Errorf("type %q is not supported", e.Typeflag)
	}
	for key, value := range e.PAXRecords {
		if name, found := strings.CutPrefix(key, "SCHILY.xattr."); found && !isHostAttribute(name) {
			h.Attributes[name] = value
		}
	}
	// As text, an ACL has the user names of another machine.
	losesAccess := strings.Contains(e.PAXRecords["SCHILY.acl.access"], "mask") && h.Attributes[accessACL] == ""
	losesDefault := e.PAXRecords["SCHILY.acl.default"] != "" && h.Attributes[defaultACL] == ""
	if losesAccess || losesDefault {
		return h, errors.New("its ACL would be lost: create the archive with --xattrs instead of --acls")
	}
	return h, nil
}

// zeroCounter counts the zeros at the end of what was read.
type zeroCounter struct {
	io.Reader
	zeros int64
}

// Read implements io.Reader.
func (z *zeroCounter) Read(p []byte) (int, error) {
	n, err := z.Reader.Read(p)
	data := len(bytes.TrimRight(p[:n], "\x00"))
	if data > 0 {
		z.zeros = 0
	}
	z.zeros += int64(n - data)
	return n, err
}
