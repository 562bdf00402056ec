package snapshotfile

import (
	"archive/tar"
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"reflect"
	"strings"

	"github.com/klauspost/compress/zstd"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protodelim"
)

// reader reads a file once.
type reader struct {
	unlock Unlock
	key    func(*mvccpb.KeyValue) error // may be nil
	file   func(File) error             // may be nil

	s         *Snapshot
	decrypted bool    // it reads the second archive
	sum, sum1 digest  // as format 2 and format 1 define it
	have      Summary // of what was read so far
}

func (r *reader) unreadable(err error) error {
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		return r.s.Invalid("is truncated")
	case errors.Is(err, ErrWrongKey):
		return &InvalidError{File: r.s.File, Reason: "is not authentic: it was modified, or belongs to another cluster", cause: err}
	case r.decrypted && !errors.As(err, new(*fs.PathError)):
		return r.s.Invalid("is corrupt: %v", err)
	}
	return r.s.Invalid("cannot be read: %v", err)
}

var zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}

// packedBy returns the program whose files start with head, or "".
func packedBy(head []byte) string {
	for magic, program := range map[string]string{"\x1f\x8b": "gzip", "BZh": "bzip2", "\xfd7zX": "xz", "PK\x03\x04": "zip"} {
		if bytes.HasPrefix(head, []byte(magic)) {
			return program
		}
	}
	return ""
}

// readArchive reads an archive, compressed or not, and what follows it.
func (r *reader) readArchive(from io.Reader) error {
	buffered := bufio.NewReader(from)
	head, err := buffered.Peek(len(zstdMagic))
	switch {
	case errors.Is(err, io.EOF) && len(head) == 0:
		return r.s.Invalid("is empty")
	case err != nil && !errors.Is(err, io.EOF):
		return r.unreadable(err)
	case packedBy(head) != "":
		return r.s.Invalid("is packed with %s: unpack it first", packedBy(head))
	case !bytes.Equal(head, zstdMagic):
		return r.readEntries(buffered)
	}
	z, err := zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return fmt.Errorf("decompress snapshot %s: %w", r.s.File, err)
	}
	defer z.Close()
	return r.readEntries(z)
}

func (r *reader) readEntries(from io.Reader) error {
	archive := tar.NewReader(from)
	for n := 0; ; n++ {
		head, err := archive.Next()
		inHeader := r.s.Format >= encryptedSince && !r.decrypted
		switch {
		case errors.Is(err, io.EOF) && inHeader:
			return r.readEncrypted(from)
		case errors.Is(err, io.EOF):
			return r.s.Invalid("is truncated: the summary is missing")
		case err != nil:
			return r.unreadable(err)
		case head.Size > maxEntry:
			return r.s.Invalid("is invalid: entry %q has %d bytes", head.Name, head.Size)
		case (head.Name == metadataEntry) != (n == 0):
			return r.s.Invalid("is not a kelp snapshot: the first entry is %q", head.Name)
		case inHeader && head.Name != sealedEntry:
			return r.s.Invalid("is invalid: entry %q is not encrypted", head.Name)
		}
		content, err := io.ReadAll(archive)
		if err != nil {
			return r.unreadable(err)
		}
		if head.Name == summaryEntry {
			if err := r.readSummary(content); err != nil {
				return err
			}
			return r.readEnd(archive, from)
		}
		r.sum.add(head.Name, content)
		if n == 0 || r.s.Format == 1 {
			r.sum1.add(head.Name, content)
		}
		if err := r.readEntry(head.Name, content); err != nil {
			return err
		}
	}
}

func (r *reader) readEncrypted(from io.Reader) (err error) {
	if r.s.passphrases, err = r.unlock(r.s); err != nil {
		return err
	}
	r.decrypted = true
	plain, err := decrypt(from, r.s.passphrases)
	if err != nil {
		return r.unreadable(err)
	}
	return r.readArchive(plain)
}

func (r *reader) readEntry(name string, content []byte) error {
	switch {
	case name == metadataEntry:
		return r.readMetadata(content)
	case name == sealedEntry && !r.decrypted:
		r.s.Sealed = content
		return nil
	case strings.HasPrefix(name, pagePrefix):
		return r.readPage(content)
	case strings.HasPrefix(name, filePrefix) && r.decrypted:
		return r.readFile(File{strings.TrimPrefix(name, filePrefix), content})
	case name == missingEntry && r.decrypted && json.Unmarshal(content, &r.s.Missing) == nil:
		return nil
	}
	return r.s.Invalid("is invalid: unknown entry %q", name)
}

func (r *reader) readMetadata(content []byte) error {
	var version struct {
		Format int    `json:"format"`
		Kelp   string `json:"kelp"`
	}
	switch err := json.Unmarshal(content, &version); {
	case err != nil:
		return r.s.Invalid("has invalid metadata: %v", err)
	case version.Format > Format:
		return r.s.Invalid("has format %[2]d, which is newer than this kelp supports (%[3]d): use kelp %[1]s", version.Kelp, version.Format, Format)
	case version.Format < 1, r.decrypted && version.Format != r.s.Format:
		return r.s.Invalid("has the unknown format %d", version.Format)
	}
	if err := json.Unmarshal(content, &r.s.Metadata); err != nil {
		return r.s.Invalid("has invalid metadata: %v", err)
	}
	return nil
}

func (r *reader) readPage(content []byte) error {
	page := bytes.NewReader(content)
	for page.Len() > 0 {
		kv := &mvccpb.KeyValue{}
		if err := (protodelim.UnmarshalOptions{MaxSize: maxEntry}).UnmarshalFrom(page, kv); err != nil {
			return r.s.Invalid("has an invalid key: %v", err)
		}
		r.have.Keys++
		r.have.Revision = max(r.have.Revision, kv.ModRevision) // so far
		r.have.Bytes += int64(len(kv.Key) + len(kv.Value))
		if r.key == nil {
			continue
		}
		if err := r.key(kv); err != nil {
			return err
		}
	}
	return nil
}

// readSummary compares the summary with the content that was read.
func (r *reader) readSummary(content []byte) error {
	s, have, sum := r.s, r.have, r.sum
	if err := json.Unmarshal(content, &s.Summary); err != nil {
		return s.Invalid("has an invalid summary: %v", err)
	}
	switch {
	case s.Format == 1 && len(s.MAC) == 0:
		sum = r.sum1
	case s.Format == 1:
		s.Format = 2
	}
	have.SHA256, have.Revision, have.MAC = sum.finish(s.Revision), s.Revision, s.MAC
	if !reflect.DeepEqual(have, s.Summary) || r.have.Revision > s.Revision {
		return s.Invalid("is corrupt: it has %d keys with hash %.12s…, want %d with %.12s…", have.Keys, have.SHA256, s.Summary.Keys, s.SHA256)
	}
	return nil
}

// readEnd checks that nothing follows the summary. An encrypted file is complete only if age has
// reported its end.
func (r *reader) readEnd(archive *tar.Reader, from io.Reader) error {
	_, err := archive.Next()
	if errors.Is(err, io.EOF) && r.decrypted {
		_, err = io.ReadFull(from, make([]byte, 1))
	}
	switch {
	case errors.Is(err, io.EOF):
		return nil
	case err != nil && r.decrypted:
		return r.unreadable(err)
	}
	return r.s.Invalid("is invalid: there is data after the summary")
}
