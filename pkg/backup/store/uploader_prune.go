package store

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

func (u *Uploader) prune(ctx context.Context, b *Bucket, owner Owner, list []Entry) {
	err := u.deleteOld(ctx, b, owner, list)
	if err != nil {
		err = fmt.Errorf("delete old snapshots in the bucket; with keys that may only write, set s3.retain to 0: %w", err)
	}
	u.pruning, u.unpruned = u.pruning.after(err, u.Now()), err != nil
}

// deleteOld deletes the old copies of this server, and those of former servers. List has the snapshots in
// the directory.
func (u *Uploader) deleteOld(ctx context.Context, b *Bucket, owner Owner, list []Entry) error {
	o, err := originOf(owner)
	if err != nil {
		return err
	}
	if err := u.deleteOldUpdates(ctx, b, owner, o, list); err != nil {
		return err
	}
	own := scheduledOn(list, o)
	if len(own) == 0 || b.cfg.Retain == 0 {
		return nil
	}
	newest := own[len(own)-1].Metadata
	r := retention{Keep: b.cfg.Retain, calendar: calendarOf(owner.Snapshots)}
	names, err := b.surplus(ctx, owner.Snapshots.Name+"-"+owner.Node+"-", o, newest.Cluster, r)
	if err != nil {
		return err
	}
	if servers, err := u.Servers(ctx); err == nil && o.current(newest) { // otherwise after the next upload
		lost, err := b.surplusOfLost(ctx, owner.Snapshots, o, newest, servers)
		if err != nil {
			return err
		}
		names = append(names, lost...)
	}
	if err := u.expire(owner.Paths, list, names); err != nil {
		return err
	}
	if err := b.delete(ctx, names); err != nil {
		return err
	}
	return pruneUnused(ctx, b, o, owner.Paths, u.Now())
}

// expire records that copies are about to be deleted, so that no check takes them for lost.
func (u *Uploader) expire(p config.Paths, list []Entry, names []string) (err error) {
	for _, name := range names {
		delete(u.ledger.Objects, name)
	}
	for _, e := range list {
		if e.Problem == "" && slices.Contains(names, e.Name) && atomicfile.Exists(e.Location) {
			e.Uploaded, e.Expired = "", true
			err = errors.Join(err, e.save())
		}
	}
	u.unchecked = true
	return errors.Join(err, u.ledger.write(p))
}
