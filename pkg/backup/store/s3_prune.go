package store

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
	"github.com/kelp-project/kelp/pkg/volumes"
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
		return !strings.HasPrefix(c.Name, prefix) || strings.Contains(strings.TrimPrefix(ObjectName(c.Name), prefix), "-")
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

// pruneLost deletes the scheduled copies of former servers that those of this server have replaced.
// Their names have the prefix. Newest is the newest scheduled snapshot of this server.
func (b *Bucket) pruneLost(ctx context.Context, prefix string, o origin, newest snapshotfile.Metadata, servers []string) error {
	list, err := b.List(ctx)
	if err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(c Copy) bool { return !strings.HasPrefix(c.Name, prefix) })
	if !slices.ContainsFunc(list, func(c Copy) bool {
		node := strings.TrimSuffix(strings.TrimPrefix(ObjectName(c.Name), prefix), "-"+nameTime(c.Name))
		return !slices.Contains(servers, node)
	}) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(b.cfg.Timeout))
	defer cancel()
	all := make([]described, len(list))
	for i, c := range list {
		all[i].name = c.Name
		if all[i].Metadata, err = b.describe(ctx, c.Name); err != nil {
			return err
		}
	}
	for _, name := range replacedCopies(all, o, newest, servers, b.cfg.Retain) {
		if err := b.delete(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// replacedCopies returns the scheduled copies of former servers after which this server has uploaded at
// least keep of its own. A copy with volumes also needs a later one that lacks none.
func replacedCopies(all []described, o origin, newest snapshotfile.Metadata, servers []string, keep int) (names []string) {
	if keep == 0 || newest.Cluster == "" || !slices.Contains(servers, newest.Node) {
		return nil
	}
	all = slices.DeleteFunc(slices.Clone(all), func(d described) bool { return d.Cluster != newest.Cluster || d.Reason != Scheduled || d.Pinned })
	// A restore or a reset has replaced the data on this machine only. If the other servers still run, they
	// upload later copies.
	inherits := newest.Created.Sub(newest.Epoch.At) >= volumes.InheritAfter && !slices.ContainsFunc(all, func(d described) bool {
		return d.Epoch.ID != newest.Epoch.ID && !d.Created.Before(newest.Epoch.At)
	})
	for _, old := range all {
		inherited := inherits && o.replaced(old.Metadata)
		own := o.current(old.Metadata) || inherited
		if !own || slices.Contains(servers, old.Node) {
			continue
		}
		later, complete := 0, old.Volumes == nil
		for _, d := range all {
			if d.Node == newest.Node && d.Epoch.ID == newest.Epoch.ID && d.Created.After(old.Created) {
				hasAll := d.Volumes != nil && d.Volumes.Lacking == 0
				later, complete = later+1, complete || hasAll
			}
		}
		if later >= keep && complete {
			names = append(names, old.name)
		}
	}
	return names
}
