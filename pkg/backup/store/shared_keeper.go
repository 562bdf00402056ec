package store

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
)

// Keeper is for the directory of the cluster what an Uploader is for a bucket. It stores the cluster's keys and the
// imported images next to the snapshots, and deletes what no server needs anymore.
type Keeper struct {
	Now func() time.Time
	// Servers returns the names of the cluster's servers.
	Servers func(context.Context) ([]string, error)

	seen    string // the directory, its snapshots and the version of the keys at the last pass
	tended  time.Time
	attempt attempt
}

// Step makes a pass if one is due, and returns an error while the last pass has left something undone. It does
// nothing while the directory is not mounted.
func (k *Keeper) Step(ctx context.Context, owner Owner) error {
	owner = owner.Located()
	if !owner.Shares() {
		k.seen = ""
		return nil
	}
	list, err := owner.Dir.List()
	if err != nil {
		return err
	}
	keys, err := backup.KeysVersion(owner.Paths)
	if err != nil {
		return err
	}
	var state strings.Builder
	fmt.Fprintln(&state, owner.Dir, keys, owner.Snapshots)
	for _, e := range list {
		fmt.Fprintln(&state, e.Name)
	}
	retry := k.attempt.err != nil && k.attempt.due(k.Now())
	if retry || state.String() != k.seen || due(k.tended, k.Now(), structureInterval) {
		k.attempt = k.attempt.after(k.tend(ctx, owner, list), k.Now())
		k.seen = state.String()
		k.tended = k.Now()
	}
	if k.attempt.err == nil || k.attempt.err == errImagesGone {
		return nil
	}
	return fmt.Errorf("the backup directory %s cannot be kept up to date: %w", owner.Dir, k.attempt.err)
}

// tend deletes also after a failed write, because that may need the space.
func (k *Keeper) tend(ctx context.Context, owner Owner, list []Entry) error {
	o, err := originOf(owner)
	if err != nil {
		return err
	}
	keysErr := putKeys(ctx, owner.Dir, owner.Paths)
	imagesErr := k.storeImages(ctx, owner, o, list)
	pruneErr := k.prune(ctx, owner, o, list)
	return cmp.Or(keysErr, pruneErr, imagesErr)
}

// storeImages completes and repairs the snapshots of this server, the newest first. Only that one gets more
// attempts for images that it lacks, which the server may be copying from another one.
func (k *Keeper) storeImages(ctx context.Context, owner Owner, o origin, list []Entry) (failed error) {
	own := slices.DeleteFunc(slices.Clone(list), func(e Entry) bool {
		savedHere := e.Node == owner.Node && o.current(e.Metadata)
		return e.Problem != "" || !savedHere || e.Metadata.Format < sharedSince
	})
	broken, err := owner.brokenBlobs(ctx, own, k.Now())
	if err != nil {
		return err
	}
	valid := map[string]bool{}
	for _, blob := range broken {
		valid[blob] = false
	}
	var gone error
	for i, e := range slices.Backward(own) {
		isNewest := i == len(own)-1
		undone := e.Blobs == nil || e.AwaitsImages
		lacksImages := isNewest && len(e.LacksImages) > 0
		hasLostBlob := len(e.LacksImages) == 0 && slices.ContainsFunc(broken, func(blob string) bool { return e.Blobs[blob] > 0 })
		if !undone && !lacksImages && !hasLostBlob {
			continue
		}
		stored, err := owner.storeImages(ctx, e, uploadOptions{validBlobs: valid})
		if err != nil && owner.Dir.entry(e.Name).Problem == "" { // otherwise it has expired meanwhile
			failed = cmp.Or(failed, fmt.Errorf("store the imported images of snapshot %s: %w", e.Name, err))
		}
		if isNewest && len(stored.LacksImages) > 0 {
			gone = errImagesGone
		}
	}
	return cmp.Or(failed, gone)
}

func (k *Keeper) prune(ctx context.Context, owner Owner, o origin, list []Entry) error {
	servers, err := k.Servers(ctx)
	if err != nil {
		return err
	}
	leftovers, err := owner.Leftovers()
	if err != nil {
		return err
	}
	for _, e := range slices.Concat(owner.surplusOfFormerServers(list, o, servers), owner.surplusLeftovers(list, leftovers, o)) {
		if err := e.dir().Delete(e.Name); err != nil && MayHaveFile(string(e.dir()), ObjectName(e.Name)) {
			return err
		}
	}
	for _, subfolder := range []string{imagesDir, backup.KeysDir} {
		if err := RemoveAbandoned(owner.Dir.URL(path.Join(subfolder, unfinishedFiles)), k.Now()); err != nil {
			return err
		}
	}
	return pruneUnused(ctx, owner.Dir, o, owner.Paths, k.Now())
}
