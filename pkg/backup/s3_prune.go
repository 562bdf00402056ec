package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

// maxDescription limits the description of a copy, in bytes.
const maxDescription = 1 << 20

// Prune deletes the oldest scheduled copies that have the prefix and the same origin as the server's
// newest snapshot. It keeps the given number, 0 for all.
func (b *Bucket) Prune(ctx context.Context, prefix string, newest snapshotfile.Metadata, keep int) error {
	if keep == 0 {
		return nil
	}
	list, err := b.List(ctx)
	if err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(c Copy) bool {
		return !strings.HasPrefix(c.Name, prefix) || strings.Contains(strings.TrimPrefix(objectName(c.Name), prefix), "-")
	})
	if len(list) <= keep {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(b.cfg.Timeout))
	defer cancel()
	for _, c := range slices.Backward(list) {
		m, err := b.describe(ctx, c.Name)
		switch {
		case err != nil:
			return err
		case m.Reason != Scheduled, m.Pinned, !sameOrigin(m, newest):
		case keep > 0:
			keep--
		default:
			if err := b.delete(ctx, c); err != nil {
				return err
			}
		}
	}
	return nil
}

// sameOrigin reports whether a snapshot belongs to the same server and cluster as the newest one. A
// cluster that was restored from a snapshot has the ID of the original, which may still be running: it
// owns only what is older than the restore.
func sameOrigin(m, newest snapshotfile.Metadata) bool {
	beforeRestore := newest.Epoch.Supersedes(m.Epoch) && m.Created.Before(newest.Epoch.At)
	return m.Cluster == newest.Cluster && m.Node == newest.Node && (m.Epoch.ID == newest.Epoch.ID || beforeRestore)
}

// describe returns the description of a copy. It is empty if that is missing or damaged.
func (b *Bucket) describe(ctx context.Context, name string) (m snapshotfile.Metadata, err error) {
	body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.cfg.Bucket, b.key(name+descriptionSuffix), minio.GetObjectOptions{})
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return m, nil
	}
	var text []byte
	if err == nil {
		defer body.Close()
		text, err = io.ReadAll(io.LimitReader(body, maxDescription))
	}
	if err != nil {
		return m, fmt.Errorf("read %s: %w", b.URL(name+descriptionSuffix), err)
	}
	if json.Unmarshal(text, &m) != nil {
		m = snapshotfile.Metadata{}
	}
	return m, nil
}

func (b *Bucket) delete(ctx context.Context, c Copy) error {
	for _, suffix := range []string{"", descriptionSuffix} {
		if err := b.client.RemoveObject(ctx, b.cfg.Bucket, b.key(c.Name+suffix), minio.RemoveObjectOptions{}); err != nil {
			return fmt.Errorf("delete %s: %w", c.URL, err)
		}
	}
	return nil
}
