package store

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path"
	"time"

	"github.com/containerd/log"
	"github.com/minio/minio-go/v7"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// maxOutage is how long a request of a download is repeated, unless s3.timeout is shorter.
const maxOutage = 3 * time.Minute

// Download downloads a snapshot to a directory, and verifies it before it gets its name. A server also
// authenticates it. A machine without the cluster's keys and the token cannot verify an encrypted one.
func (b *Bucket) Download(ctx context.Context, ring backup.Keyring, name string, to Dir) (Entry, error) {
	if err := to.create(); err != nil {
		return Entry{}, err
	}
	file := to.Path(path.Base(name))
	partial := file + partialSuffix
	defer os.Remove(partial)
	if err := write(partial, func(f *os.File) error { return b.copyTo(ctx, name, f) }); err != nil {
		return Entry{}, fmt.Errorf("download snapshot from %s: %w", b.URL(name), err)
	}
	isServer, err := bundle.Installed(ring.Paths)
	if err != nil {
		return Entry{}, err
	}
	s, keys, err := ring.Decrypt(partial)
	if errors.Is(err, bundle.ErrWrongSecret) { // the token may be newer than the snapshot
		keysErr := b.downloadKeys(ctx, ring.ClusterHash(), to)
		if s, keys, err = ring.Decrypt(partial); err != nil {
			err = errors.Join(err, keysErr)
		}
	}
	if err == nil && isServer {
		_, err = ring.Authenticate(s, keys)
	}
	var e Entry
	switch {
	case err == nil:
		e, err = writeDescription(s, partial, time.Now(), fetched(b.URL(name)))
	case !isServer && errors.Is(err, backup.ErrNoToken):
		e, err = Entry{Name: name, Location: file, Problem: "not verified: " + backup.ErrNoToken.Error()}, nil
	}
	if err != nil {
		return Entry{}, err
	}
	return e, complete(file)
}

// copyTo writes a copy to an empty file. After a broken connection, it continues where it was.
func (b *Bucket) copyTo(ctx context.Context, name string, f *os.File) error {
	var written int64
	return b.retry(ctx, func(ctx context.Context) (bool, error) {
		var opts minio.GetObjectOptions
		if written > 0 {
			if err := opts.SetRange(written, 0); err != nil {
				return false, err
			}
		}
		body, _, header, err := minio.Core{Client: b.client}.GetObject(ctx, b.cfg.Bucket, b.key(name), opts)
		if err != nil {
			return false, err
		}
		defer body.Close()
		if header.Get("Content-Range") == "" { // the store has ignored the range
			if _, err := io.CopyN(io.Discard, body, written); err != nil {
				return false, err
			}
		}
		n, err := io.Copy(f, body)
		written += n
		return n > 0, err
	})
}

// retry calls try until it succeeds, fails for good, or has made no progress for a while.
func (b *Bucket) retry(ctx context.Context, try func(context.Context) (progress bool, err error)) error {
	timeout := time.Duration(b.cfg.Timeout)
	backoff := poll.Backoff{Min: 250 * time.Millisecond, Max: 15 * time.Second}
	since, pauses := time.Now(), backoff.Pauses()
	for {
		limited, cancel := context.WithTimeout(ctx, timeout)
		progress, err := try(limited)
		cancel()
		if progress {
			since, pauses = time.Now(), backoff.Pauses()
		}
		if err == nil || ctx.Err() != nil || !temporary(err) || time.Since(since) >= min(timeout, maxOutage) {
			return err
		}
		pause := pauses()
		log.G(ctx).WithError(err).WithField("retry", pause).Warn("failed to read from the object store")
		poll.Pause(ctx, pause)
	}
}

// temporary reports whether a request may succeed later without a change of the configuration.
func temporary(err error) bool {
	var response minio.ErrorResponse
	var lookup *net.DNSError
	switch {
	case errors.As(err, &response):
		status := response.StatusCode
		return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || response.Code == "RequestTimeout"
	case errors.As(err, new(*fs.PathError)), errors.As(err, new(*tls.CertificateVerificationError)), errors.Is(err, http.ErrSchemeMismatch):
		return false
	case errors.As(err, &lookup):
		return !lookup.IsNotFound
	}
	return errors.As(err, new(net.Error)) || errors.Is(err, io.ErrUnexpectedEOF)
}

// exists reports whether the bucket has an object with a key.
func (b *Bucket) exists(ctx context.Context, key string) bool {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	_, err := b.client.StatObject(ctx, b.cfg.Bucket, key, minio.StatObjectOptions{})
	return err == nil
}
