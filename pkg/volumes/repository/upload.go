package repository

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"io"
	"os"

	"github.com/minio/minio-go/v7"

	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// maxInMemory is the size up to which an upload waits for its checksum in memory, in bytes.
const maxInMemory = 1 << 20

// Put sends the header Content-MD5, without which a bucket with Object Lock rejects an upload. The
// header precedes the content, so a large file passes through the disk. A server with a full disk omits
// the header, because most buckets still accept its backups then.
func (o objects) Put(ctx context.Context, name string, content io.Reader, size int64) error {
	sum := md5.New()
	if size <= maxInMemory {
		all, err := io.ReadAll(io.TeeReader(content, sum))
		if err != nil {
			return err
		}
		return o.upload(ctx, name, bytes.NewReader(all), size, sum.Sum(nil))
	}
	f, err := newSpool(cmp.Or(o.spool, os.TempDir()), size)
	if err != nil {
		return o.upload(ctx, name, content, size, nil)
	}
	defer f.Close()
	if _, err := io.Copy(f, io.TeeReader(content, sum)); err != nil {
		return o.explain(name, err)
	}
	return o.upload(ctx, name, io.NewSectionReader(f, 0, size), size, sum.Sum(nil))
}

// newSpool returns a file without a name, if a directory has room for it.
func newSpool(dir string, size int64) (*os.File, error) {
	if err := disk.Check(dir, size); err != nil {
		return nil, err
	}
	f, err := os.CreateTemp(dir, partialPrefix)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (o objects) upload(ctx context.Context, name string, content io.Reader, size int64, sum []byte) error {
	opts := minio.PutObjectOptions{ContentType: "application/octet-stream", DisableContentSha256: true}
	_, err := minio.Core{Client: o.client}.PutObject(ctx, o.bucket, o.prefix+name, content, size, base64.StdEncoding.EncodeToString(sum), "", opts)
	return o.explain(name, err)
}
