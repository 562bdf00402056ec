package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/gob"
	"fmt"
	"io"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/progress"
)

// record is a part of the stream of an import, in gob: the space that it needs, then for each file a
// header, blocks and their sum, then the end. Go's tar could not carry holes.
type record struct {
	Need   int64
	Header *header
	Offset int64
	Block  []byte
	Sum    []byte
	End    bool
}

// header describes a file of an import.
type header struct {
	Path       string
	SameAs     string // the earlier path of which this is a hard link
	Mode       uint32 // with the type
	UID, GID   int
	Size       int64  // of a regular file
	Target     string // of a symbolic link
	Device     uint64
	Modified   time.Time
	Attributes map[string]string
}

func (h header) is(kind uint32) bool { return h.Mode&unix.S_IFMT == kind }

// leftOut reports whether a file is a socket or leads to a device of the node. The number 0 is no
// device, but the whiteout of overlayfs.
func (h header) leftOut() bool { return h.is(unix.S_IFSOCK) || h.Device != 0 }

func (r *fileReader) headerOf(f file) (header, error) {
	st := &f.status
	h := header{
		Path: f.path, Mode: st.Mode, UID: int(st.Uid), GID: int(st.Gid), Target: linkTarget(f.dir, f.name, st),
		Modified: time.Unix(st.Mtim.Unix()).UTC(), Attributes: map[string]string{},
	}
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFREG:
		h.Size = st.Size
	case unix.S_IFBLK, unix.S_IFCHR:
		h.Device = st.Rdev
	}
	return h, r.eachAttribute(f, func(name string, value []byte) { h.Attributes[name] = string(value) })
}

// Source is the files of an import. It can be sent once.
type Source struct {
	// Files and Bytes count what was sent, without directories and holes.
	Files, Bytes int64

	need int64 // bytes, or 0 if unknown
	read func(context.Context) error
	out  *gob.Encoder
	show progress.Func

	leftOut     int
	lastLeftOut string
	sendErr     error
}

// Send writes the stream for an import job. The stream gets its end only if all of the source was read.
func (s *Source) Send(ctx context.Context, w io.Writer, show progress.Func) error {
	s.out, s.show = gob.NewEncoder(w), show
	if err := s.send(record{Need: s.need}); err != nil {
		return err
	}
	if err := s.read(ctx); err != nil {
		return cmp.Or(s.sendErr, err) // the former is not the fault of a file
	}
	return s.send(record{End: true})
}

func (s *Source) send(r record) error {
	s.sendErr = s.out.Encode(r)
	return s.sendErr
}

// Note returns what was left out, or "".
func (s *Source) Note() string {
	if s.leftOut == 0 {
		return ""
	}
	return fmt.Sprintf("sockets and devices are not copied: left out %d, such as %s", s.leftOut, quotePath(s.lastLeftOut))
}

// add sends a file. It calls content only if that has any.
func (s *Source) add(h header, content func(blockFunc) error) error {
	if h.leftOut() {
		s.leftOut, s.lastLeftOut = s.leftOut+1, h.Path
		return nil
	}
	if !h.is(unix.S_IFDIR) {
		s.Files++
	}
	if err := s.send(record{Header: &h}); err != nil || !h.is(unix.S_IFREG) || h.SameAs != "" {
		return err
	}
	hash := sha256.New()
	if err := content(func(offset int64, data []byte) error {
		s.Bytes += int64(len(data))
		s.show.Bytes("copying", s.Bytes, s.need)
		return cmp.Or(blocksTo(hash)(offset, data), s.send(record{Offset: offset, Block: data}))
	}); err != nil {
		return err
	}
	return s.send(record{Sum: hash.Sum(nil)})
}
