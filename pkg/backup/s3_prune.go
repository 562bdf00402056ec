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

// prune deletes the oldest scheduled copies of a server of a cluster that have the prefix. It keeps the
// given number, 0 for all.
func (b *Bucket) prune(ctx context.Context, prefix string, o origin, cluster string, keep int) error {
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
	all := make([]snapshotfile.Metadata, len(list))
	for i, c := range list {
		all[i], err = b.describe(ctx, c.Name)
		if err != nil {
			return err
		}
	}
	o = o.among(all)
	for i, m := range slices.Backward(all) {
		switch {
		case m.Cluster != cluster, !o.scheduledHere(m):
		case keep > 0:
			keep--
		default:
			if err := b.delete(ctx, list[i].Name); err != nil {
				return err
			}
		}
	}
	return nil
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

func (b *Bucket) delete(ctx context.Context, name string) error {
	for _, suffix := range []string{"", descriptionSuffix} {
		if err := b.client.RemoveObject(ctx, b.cfg.Bucket, b.key(name+suffix), minio.RemoveObjectOptions{}); err != nil {
			return fmt.Errorf("delete %s: %w", b.URL(name), err)
		}
	}
	return nil
}
