package snapshotfile

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/kelp-project/kelp/pkg/internal/records"
)

// Options describe the snapshot to write.
type Options struct {
	Metadata Metadata
	Seal     Seal
	Compress bool // with zstd
	// Small compresses with little memory, for snapshots of kilobytes that are saved often.
	Small bool
	// Files passes the files of the snapshot to add, and returns what is missing. It may be nil.
	Files func(add func(File) error) (missing []string, err error)
	// Format1 writes format 1, which is not encrypted, and has neither a MAC nor files.
	Format1 bool
	// Number replaces Format, for an earlier release with the same layout, which reads no newer number.
	// It is 0, or at least 3.
	Number int
}

// Write writes a snapshot of the current content of a datastore.
func Write(ctx context.Context, to io.Writer, from records.Source, opts Options) (Summary, error) {
	return WritePages(to, func(take func(int64, []*mvccpb.KeyValue) error) error { return records.Pages(ctx, from, take) }, opts)
}

// Pages calls take for each part of the sorted keys of a snapshot, and returns its first error.
type Pages func(take func(revision int64, keys []*mvccpb.KeyValue) error) error

// WritePages writes a snapshot of some keys.
func WritePages(to io.Writer, from Pages, opts Options) (s Summary, err error) {
	w := &writer{sum: newDigest(Format)}
	if opts.Format1 {
		opts.Metadata.Format = 1
		w.sum, opts.Seal.MAC = newDigest(1), func(string) ([]byte, error) { return nil, nil }
		err = compress(to, opts.Compress, func(to io.Writer) error {
			if err := w.writeHead(to, opts.Metadata, opts.Seal.Keys); err != nil {
				return err
			}
			s, err = w.writeKeys(from, opts.Seal)
			return err
		})
		return s, err
	}
	opts.Metadata.Format = Format
	if opts.Number != 0 {
		opts.Metadata.Format = opts.Number
	}
	content := func(to io.Writer) error {
		w.tar = tar.NewWriter(to)
		if err := errors.Join(w.writeJSON(metadataEntry, opts.Metadata), w.writeFiles(opts.Files)); err != nil {
			return err
		}
		s, err = w.writeKeys(from, opts.Seal)
		return err
	}
	var inner []zstd.EOption
	if opts.Small {
		inner = []zstd.EOption{zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(smallWindow)}
	}
	// The outer layer of zstd saves nothing, but the file is what its extension says.
	err = compress(to, opts.Compress, func(to io.Writer) error {
		if err := w.writeHead(to, header{opts.Metadata.Format, opts.Metadata.Kelp, opts.Metadata.CAHash}, opts.Seal.Keys); err != nil {
			return err
		}
		if err := w.tar.Close(); err != nil {
			return fmt.Errorf("write header: %w", err)
		}
		return encrypt(to, opts.Seal.Passphrase, func(to io.Writer) error { return compress(to, opts.Compress, content, inner...) })
	}, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(outerWindow))
	return s, err
}

// outerWindow is the memory of the outer layer of zstd, in bytes.
const outerWindow = 64 << 10

// smallWindow is the memory of the inner layer for Options.Small.
const smallWindow = 256 << 10

// compress calls fill with a writer that compresses, if that is enabled.
func compress(to io.Writer, enabled bool, fill func(io.Writer) error, opts ...zstd.EOption) error {
	if !enabled {
		return fill(to)
	}
	z, err := zstd.NewWriter(to, append(opts, zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(true))...)
	if err != nil {
		return fmt.Errorf("compress: %w", err)
	}
	return cmp.Or(fill(z), z.Close())
}

// writeHead starts an archive with the two entries that each format starts with.
func (w *writer) writeHead(to io.Writer, metadata any, sealed []byte) error {
	w.tar = tar.NewWriter(to)
	return errors.Join(w.writeJSON(metadataEntry, metadata), w.writeEntry(sealedEntry, sealed))
}

// writeKeys writes the keys of a datastore and the summary, and ends the archive.
func (w *writer) writeKeys(from Pages, seal Seal) (_ Summary, err error) {
	var s Summary
	var page bytes.Buffer
	if err := from(func(revision int64, keys []*mvccpb.KeyValue) error {
		for _, kv := range keys {
			if _, err := protodelim.MarshalTo(&page, kv); err != nil {
				return fmt.Errorf("encode key %q: %w", kv.Key, err)
			}
			s.Bytes += int64(len(kv.Key) + len(kv.Value))
			if page.Len() >= pageBytes {
				if err := w.writePage(&page); err != nil {
					return err
				}
			}
		}
		s.Revision = revision
		s.Keys += len(keys)
		return w.writePage(&page)
	}); err != nil {
		return Summary{}, err
	}
	s.SHA256 = w.sum.finish(s.Revision)
	if s.MAC, err = seal.MAC(s.SHA256); err != nil {
		return Summary{}, fmt.Errorf("authenticate snapshot: %w", err)
	}
	if err := errors.Join(w.writeJSON(summaryEntry, s), w.tar.Close()); err != nil {
		return Summary{}, err
	}
	return s, nil
}

type writer struct {
	tar   *tar.Writer
	sum   digest
	pages int
}

// writePage writes the buffer as a page, if there is something in it, and resets it.
func (w *writer) writePage(content *bytes.Buffer) error {
	if content.Len() == 0 {
		return nil
	}
	defer content.Reset()
	w.pages++
	return w.writeEntry(fmt.Sprintf("%s%08d", pagePrefix, w.pages), content.Bytes())
}

func (w *writer) writeJSON(name string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode %s: %w", name, err)
	}
	return w.writeEntry(name, text)
}

func (w *writer) writeEntry(name string, content []byte) error {
	w.sum.add(name, content)
	if err := w.tar.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(content))}); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	if _, err := w.tar.Write(content); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}
