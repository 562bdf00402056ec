package snapshotfile

import (
	"archive/tar"
	"bytes"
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
	// Number1 writes the number 1 as the format, for the releases that read no other one.
	Number1 bool
}

// Write writes a snapshot of the current content of a datastore.
func Write(ctx context.Context, to io.Writer, from records.Source, opts Options) (Summary, error) {
	if !opts.Compress {
		return write(ctx, to, from, opts)
	}
	z, err := zstd.NewWriter(to, zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(true))
	if err != nil {
		return Summary{}, fmt.Errorf("compress: %w", err)
	}
	s, err := write(ctx, z, from, opts)
	if err := errors.Join(err, z.Close()); err != nil {
		return Summary{}, err
	}
	return s, nil
}

func write(ctx context.Context, to io.Writer, from records.Source, opts Options) (Summary, error) {
	w := &writer{tar: tar.NewWriter(to), sum: newDigest(Format)}
	opts.Metadata.Format = Format
	if opts.Number1 {
		opts.Metadata.Format = 1
	}
	if opts.Number1 && opts.Seal.MAC == nil {
		w.sum, opts.Seal.MAC = newDigest(1), func(string) ([]byte, error) { return nil, nil }
	}
	head, err := json.Marshal(opts.Metadata)
	if err != nil {
		return Summary{}, fmt.Errorf("encode metadata: %w", err)
	}
	if err := errors.Join(w.writeEntry(metadataEntry, head), w.writeEntry(sealedEntry, opts.Seal.Keys)); err != nil {
		return Summary{}, err
	}
	var s Summary
	var page bytes.Buffer
	if err := records.Pages(ctx, from, func(revision int64, keys []*mvccpb.KeyValue) error {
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
	if s.MAC, err = opts.Seal.MAC(s.SHA256); err != nil {
		return Summary{}, fmt.Errorf("authenticate snapshot: %w", err)
	}
	tail, err := json.Marshal(s)
	if err != nil {
		return Summary{}, fmt.Errorf("encode summary: %w", err)
	}
	if err := errors.Join(w.writeEntry(summaryEntry, tail), w.tar.Close()); err != nil {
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
