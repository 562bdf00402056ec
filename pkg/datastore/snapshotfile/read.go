package snapshotfile

import (
	"archive/tar"
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/records"
)

// Snapshot is a valid snapshot that was read completely.
type Snapshot struct {
	Metadata
	Summary
	Sealed []byte
	File   string
}

// Open reads a file completely and verifies it. If it is not valid, the error is an InvalidError.
func Open(file string) (*Snapshot, error) {
	s := &Snapshot{File: file}
	for _, err := range s.scan() {
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

// readSlice is how long OpenContext reads before it pauses and checks its context.
const readSlice = 5 * time.Millisecond

// OpenContext is like Open, and stops when ctx ends. With gentle set it pauses for half of the
// time, to leave the disk to a running datastore.
func OpenContext(ctx context.Context, file string, gentle bool) (*Snapshot, error) {
	s := &Snapshot{File: file}
	started := time.Now()
	for _, err := range s.scan() {
		if err != nil {
			return nil, err
		}
		if elapsed := time.Since(started); elapsed > readSlice {
			if gentle {
				poll.Pause(ctx, elapsed)
			}
			if err := ctx.Err(); err != nil {
				return nil, fmt.Errorf("read snapshot %s: %w", file, err)
			}
			started = time.Now()
		}
	}
	return s, nil
}

// Keys returns the keys of the snapshot. It reads the file again, and ends with an error if the
// file has changed since Open.
func (s *Snapshot) Keys() records.Keys {
	again := &Snapshot{File: s.File}
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		for kv, err := range again.scan() {
			if !yield(kv, err) {
				return
			}
		}
		if again.SHA256 != s.SHA256 {
			yield(nil, s.Invalid("changed while it was being read"))
		}
	}
}

// Invalid returns an InvalidError for this snapshot.
func (s *Snapshot) Invalid(format string, args ...any) error {
	return &InvalidError{File: s.File, Reason: fmt.Sprintf(format, args...)}
}

func (s *Snapshot) unreadable(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return s.Invalid("is truncated")
	}
	return s.Invalid("cannot be read: %v", err)
}

// scan reads the whole file, and sets the fields of s.
func (s *Snapshot) scan() records.Keys {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		f, err := os.Open(s.File)
		if err != nil {
			yield(nil, fmt.Errorf("open snapshot: %w", err))
			return
		}
		defer f.Close()
		plain, done, err := s.decompress(f)
		if err != nil {
			yield(nil, err)
			return
		}
		defer done()
		if err := s.readEntries(tar.NewReader(plain), yield); err != nil && !errors.Is(err, errStopped) {
			yield(nil, err)
		}
	}
}

// errStopped is returned when the caller wants no more keys.
var errStopped = errors.New("stopped by the caller")

var zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}

func (s *Snapshot) decompress(f *os.File) (io.Reader, func(), error) {
	buffered := bufio.NewReader(f)
	head, err := buffered.Peek(len(zstdMagic))
	switch {
	case errors.Is(err, io.EOF) && len(head) == 0:
		return nil, nil, s.Invalid("is empty")
	case err != nil && !errors.Is(err, io.EOF):
		return nil, nil, fmt.Errorf("read snapshot %s: %w", s.File, err)
	case !bytes.Equal(head, zstdMagic):
		return buffered, func() {}, nil
	}
	z, err := zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, nil, fmt.Errorf("decompress snapshot %s: %w", s.File, err)
	}
	return z, z.Close, nil
}

func (s *Snapshot) readEntries(r *tar.Reader, yield func(*mvccpb.KeyValue, error) bool) error {
	sum, sum1 := newDigest(Format), newDigest(1)
	var have Summary
	for n := 0; ; n++ {
		head, err := r.Next()
		if errors.Is(err, io.EOF) {
			return s.Invalid("is truncated: the summary is missing")
		}
		if err != nil {
			return s.unreadable(err)
		}
		if head.Size > maxEntry {
			return s.Invalid("is invalid: entry %q has %d bytes", head.Name, head.Size)
		}
		content, err := io.ReadAll(r)
		if err != nil {
			return s.unreadable(err)
		}
		if (head.Name == metadataEntry) != (n == 0) {
			return s.Invalid("is not a kelp snapshot: the first entry is %q", head.Name)
		}
		if head.Name == summaryEntry {
			return s.readSummary(r, content, have, sum, sum1)
		}
		sum.add(head.Name, content)
		if n == 0 || s.Format == 1 {
			sum1.add(head.Name, content)
		}
		switch {
		case head.Name == metadataEntry:
			err = s.readMetadata(content)
		case head.Name == sealedEntry:
			s.Sealed = content
		case strings.HasPrefix(head.Name, pagePrefix):
			err = s.readPage(content, &have, yield)
		default:
			err = s.Invalid("is invalid: unknown entry %q", head.Name)
		}
		if err != nil {
			return err
		}
	}
}

func (s *Snapshot) readMetadata(content []byte) error {
	var version struct {
		Format int    `json:"format"`
		Kelp   string `json:"kelp"`
	}
	if err := json.Unmarshal(content, &version); err != nil {
		return s.Invalid("has invalid metadata: %v", err)
	}
	if version.Format > Format {
		return s.Invalid("has format %[2]d, which is newer than this kelp supports (%[3]d): use kelp %[1]s", version.Kelp, version.Format, Format)
	}
	if version.Format < 1 {
		return s.Invalid("has the unknown format %d", version.Format)
	}
	if err := json.Unmarshal(content, &s.Metadata); err != nil {
		return s.Invalid("has invalid metadata: %v", err)
	}
	return nil
}

func (s *Snapshot) readPage(content []byte, have *Summary, yield func(*mvccpb.KeyValue, error) bool) error {
	r := bytes.NewReader(content)
	for r.Len() > 0 {
		kv := &mvccpb.KeyValue{}
		if err := (protodelim.UnmarshalOptions{MaxSize: maxEntry}).UnmarshalFrom(r, kv); err != nil {
			return s.Invalid("has an invalid key: %v", err)
		}
		have.Keys++
		have.Revision = max(have.Revision, kv.ModRevision) // so far
		have.Bytes += int64(len(kv.Key) + len(kv.Value))
		if !yield(kv, nil) {
			return errStopped
		}
	}
	return nil
}

// readSummary compares the summary with the content that was read.
func (s *Snapshot) readSummary(r *tar.Reader, content []byte, have Summary, sum, sum1 digest) error {
	if err := json.Unmarshal(content, &s.Summary); err != nil {
		return s.Invalid("has an invalid summary: %v", err)
	}
	if s.Format == 1 && len(s.MAC) == 0 {
		sum = sum1
	}
	s.Format, have.SHA256 = sum.format, sum.finish(s.Revision)
	newest := have.Revision
	have.Revision, have.MAC = s.Revision, s.MAC
	if !reflect.DeepEqual(have, s.Summary) || newest > s.Revision {
		return s.Invalid("is corrupt: it has %d keys with hash %.12s…, want %d with %.12s…", have.Keys, have.SHA256, s.Summary.Keys, s.SHA256)
	}
	if _, err := r.Next(); !errors.Is(err, io.EOF) {
		return s.Invalid("is invalid: there is data after the summary")
	}
	return nil
}
