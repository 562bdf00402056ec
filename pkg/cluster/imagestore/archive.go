package imagestore

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"strings"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/images/archive"
	"github.com/containerd/containerd/v2/pkg/archive/compression"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// unpack writes the files of an archive to a content store, and returns the index of its images.
func unpack(ctx context.Context, store content.Store, file io.Reader) (index ocispec.Index, err error) {
	stream, err := compression.DecompressStream(file)
	if err != nil {
		return index, explain(err, 1)
	}
	defer stream.Close()
	counted := &counter{Reader: stream}
	top, err := archive.ImportIndex(ctx, namedStore{store}, counted)
	if err == nil {
		// The checksum of a compressed archive is at its end, and the sender fails if no one reads that.
		_, err = io.Copy(io.Discard, stream)
	}
	if err == nil {
		err = readJSON(ctx, store, top, &index)
	}
	return index, explain(err, counted.read)
}

// explain returns the error for the user, after this many bytes of the archive.
func explain(err error, read int64) error {
	if full, ok := errors.AsType[*disk.FullError](err); ok {
		return full
	}
	const headerSize = 512
	_, ofFile := errors.AsType[*fs.PathError](err)
	switch {
	case err == nil || ofFile || errors.Is(err, context.Canceled):
		return err
	case read == 0:
		return errors.New("the archive is empty")
	case read <= headerSize && (errors.Is(err, tar.ErrHeader) || errors.Is(err, io.ErrUnexpectedEOF)):
		return errors.New("not an image archive: want a tar file of docker save or in the OCI layout, plain or compressed with gzip or zstd")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the archive is truncated")
	case err.Error() == "unrecognized image format": // containerd 2.4 has no type for it
		return errors.New("the archive has neither manifest.json nor oci-layout: it is truncated, or comes from docker export instead of docker save")
	}
	return fmt.Errorf("the archive is damaged: %w", err)
}

// digestInName matches the files of an archive that have their digest as their name.
//
// Upstream (containerd 2.4): the importer does not compare the two, and names each write "tar-" and
// the file. Remove when it compares them. TestDamagedArchivesAreRejected fails if the name changes.
var digestInName = regexp.MustCompile(`^tar-(?:(?:blobs/sha256/|sha256:)([0-9a-f]{64})|([0-9a-f]{64})\.json)$`)

// namedStore rejects files whose content does not have the digest in their name. Otherwise a damaged
// platform would count as one that the archive does not contain.
type namedStore struct{ content.Store }

func (s namedStore) Writer(ctx context.Context, opts ...content.WriterOpt) (content.Writer, error) {
	w, err := s.Store.Writer(ctx, opts...)
	if m := digestInName.FindStringSubmatch(writerOptions(opts).Ref); m != nil {
		return namedWriter{w, digest.NewDigestFromEncoded(digest.SHA256, strings.Join(m[1:], ""))}, err
	}
	return w, err
}

type namedWriter struct {
	content.Writer
	name digest.Digest
}

func (w namedWriter) Commit(ctx context.Context, size int64, _ digest.Digest, opts ...content.Opt) error {
	return w.Writer.Commit(ctx, size, w.name, opts...)
}

// counter counts the bytes that are read.
type counter struct {
	io.Reader
	read   int64
	report func(read int64) // may be nil
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	if c.read += int64(n); c.report != nil {
		c.report(c.read)
	}
	return n, err
}
