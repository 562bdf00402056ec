package store

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

// putOptions send a checksum. So the keys need no permission to read, and Object Lock accepts the upload.
var putOptions = minio.PutObjectOptions{ContentType: "application/octet-stream", SendContentMd5: true, PartSize: partSize}

// put writes an object of the folder.
func (b *Bucket) put(ctx context.Context, name string, content io.Reader, size int64) error {
	return b.putCounted(ctx, name, content, size, nil)
}

// putCounted is put. It reads as many bytes from sent as it has sent, unless that is nil.
func (b *Bucket) putCounted(ctx context.Context, name string, content io.Reader, size int64, sent io.Reader) error {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(b.cfg.Timeout))
	defer cancel()
	options := putOptions
	options.Progress = sent
	if _, err := b.client.PutObject(ctx, b.cfg.Bucket, b.key(name), content, size, options); err != nil {
		return fmt.Errorf("upload snapshot to %s: %w", b.URL(name), err)
	}
	return nil
}

// get opens an object of the folder. The error is fs.ErrNotExist if there is none.
func (b *Bucket) get(ctx context.Context, name string) (io.ReadCloser, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(b.cfg.Timeout))
	body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.cfg.Bucket, b.key(name), minio.GetObjectOptions{})
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		err = fs.ErrNotExist
	}
	if err != nil {
		cancel()
		return nil, fmt.Errorf("read %s: %w", b.URL(name), err)
	}
	return download{body, cancel}, nil
}

type download struct {
	io.ReadCloser
	cancel func()
}

// Close implements io.Closer.
func (d download) Close() error {
	defer d.cancel()
	return d.ReadCloser.Close()
}

// read returns at most limit bytes of an object.
func (b *Bucket) read(ctx context.Context, name string, limit int64) ([]byte, error) {
	return readIn(ctx, b, name, limit)
}

func readIn(ctx context.Context, f folder, name string, limit int64) ([]byte, error) {
	body, err := f.get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	content, err := io.ReadAll(io.LimitReader(body, limit))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", f.URL(name), err)
	}
	return content, nil
}

// remove deletes an object. It names no version, which Object Lock would refuse to delete.
func (b *Bucket) remove(ctx context.Context, name string) error {
	if err := b.client.RemoveObject(ctx, b.cfg.Bucket, b.key(name), minio.RemoveObjectOptions{}); err != nil {
		return fmt.Errorf("delete %s: %w", b.URL(name), err)
	}
	return nil
}

// objects returns the objects in a subfolder, or in the folder itself for "", by their names in it.
func (b *Bucket) objects(ctx context.Context, subfolder string) (map[string]Copy, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(b.cfg.Timeout))
	defer cancel()
	prefix := b.key(subfolder)
	if prefix != "" {
		prefix += "/"
	}
	found := map[string]Copy{}
	var err error
	for o := range b.client.ListObjects(ctx, b.cfg.Bucket, minio.ListObjectsOptions{Prefix: prefix}) {
		err = cmp.Or(err, o.Err)
		if name := strings.TrimPrefix(o.Key, prefix); !strings.Contains(name, "/") {
			found[name] = Copy{Name: name, URL: b.URL(path.Join(subfolder, name)), Size: o.Size, Copied: o.LastModified.UTC()}
		}
	}
	if err := cmp.Or(err, ctx.Err()); err != nil { // a canceled listing just ends
		return nil, fmt.Errorf("list s3://%s/%s: %w", b.cfg.Bucket, prefix, err)
	}
	return found, nil
}

// denied reports whether the keys are valid, but lack the permission for a request.
func denied(err error) bool {
	response, _ := errors.AsType[minio.ErrorResponse](err)
	return response.Code == minio.AccessDenied
}

// maxDescription limits the description of a copy, in bytes.
const maxDescription = 16 << 20

// description is the file next to a copy. It is neither encrypted nor authenticated.
type description struct {
	Entry
	// Images has the size of each object in imagesDir that the snapshot needs.
	Images map[string]int64 `json:"images,omitempty"`
}

// putDescription writes a description without settings and names of objects.
func (b *Bucket) putDescription(ctx context.Context, d description) error {
	d.Settings, d.Missing, d.LacksImages = nil, nil, nil
	d.AwaitsImages = false
	text, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return err
	}
	return b.put(ctx, d.Name+descriptionSuffix, bytes.NewReader(text), int64(len(text)))
}

// description returns the description of a copy. It is empty if that is missing or damaged.
func (b *Bucket) description(ctx context.Context, name string) (description, error) {
	return descriptionIn(ctx, b, name)
}

func descriptionIn(ctx context.Context, f folder, name string) (d description, err error) {
	text, err := readIn(ctx, f, name+descriptionSuffix, maxDescription)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return d, err
	}
	if json.Unmarshal(text, &d) != nil {
		d = description{}
	}
	return d, nil
}

// entry is like description, for the name, the metadata and the revision.
func (b *Bucket) entry(ctx context.Context, name string) (Entry, error) {
	d, err := b.description(ctx, name)
	return Entry{Name: name, Metadata: d.Metadata, Summary: d.Summary}, err
}
