package save

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// waysOut ends the reason for which a volume is left out.
const waysOut = "free some space, choose another place with kelp snapshot setup, or annotate the claim with " + volumes.ExcludeAnnotation + "=true"

// backupClient is the part of volumes.Client that makes room.
type backupClient interface {
	Sets(context.Context) ([]volumes.Set, error)
	UsesTemporarySpace(context.Context) (bool, error)
	Estimate(context.Context, volumes.EstimateRequest, progress.Func) (volumes.Estimated, error)
	Forget(ctx context.Context, name string) error
	Prune(context.Context) error
}

// budget keeps the backups of volumes in a server's directory within their room.
type budget struct {
	owner   store.Owner
	at      volumes.Location
	client  backupClient
	measure func(context.Context) (store.Room, error)
}

// Fit prepares a backup of some claims to the directory of a server. It deletes old scheduled snapshots if that makes
// room, and adds to the request which volumes come first, and which do not fit. Progress may be nil.
func Fit(ctx context.Context, owner store.Owner, client *volumes.Client, r *volumes.BackupRequest, claims []string, show progress.Func) error {
	if r.To.InBucket() {
		return nil
	}
	owner.Dir = store.Dir(r.To.Path)
	return budget{owner, r.To, client, owner.Room}.fit(ctx, r, claims, show)
}

func (b budget) fit(ctx context.Context, r *volumes.BackupRequest, claims []string, show progress.Func) error {
	room, err := b.measure(ctx)
	if err != nil {
		return err
	}
	old, err := b.expendable(ctx, room)
	if err != nil {
		return err
	}
	request := volumes.EstimateRequest{To: b.at, Claims: claims, Room: room.Left()}
	for _, e := range old {
		request.Expendable = append(request.Expendable, e.Volumes.Name)
	}
	found, err := b.client.Estimate(ctx, request, show)
	if errors.Is(err, volumes.ErrNoEstimate) { // a backup that stops at the reserve of the disk is better than none
		log.G(ctx).WithError(err).Debug("failed to estimate size of backups")
		return nil
	}
	if err != nil {
		return err
	}
	room, err = b.free(ctx, old, room, roomToMake(found, room))
	if err != nil {
		return err
	}
	for _, n := range found.Needs {
		r.Order = append(r.Order, n.Claim)
	}
	_, refused := admit(found.Needs, room.Left())
	for _, n := range refused {
		reason := fmt.Sprintf("its backup needs about %s in %s on %s, and %s; %s", printable.Size(n.Bytes), b.at.Path, b.at.Server, room.Describe(), waysOut)
		r.Refused = append(r.Refused, volumes.Refusal{Claim: n.Claim, Reason: reason})
	}
	return nil
}

// admit takes each volume that still fits, in order. It returns the bytes that these need, and the other volumes.
func admit(needs []volumes.Need, room int64) (total int64, refused []volumes.Need) {
	for _, n := range needs {
		if total+n.Bytes > room {
			refused = append(refused, n)
			continue
		}
		total += n.Bytes
	}
	return total, refused
}

// roomToMake returns the value that Left must reach by deletions. Nothing is deleted for a volume that would not fit
// anyway. Nor is the history given up if the disk is short for another reason, and that would hardly change it.
func roomToMake(found volumes.Estimated, room store.Room) int64 {
	const worthwhilePercent = 1 // of the disk
	attainable := room.Left() + found.Freeable
	if attainable >= 0 {
		total, _ := admit(found.Needs, attainable)
		return total
	}
	if found.Freeable < room.Space.Total*worthwhilePercent/100 {
		return room.Left()
	}
	return attainable
}

// expendable returns the snapshots whose deletion can free space in the directory, the oldest first. There are none
// while another operation holds space that it will release.
func (b budget) expendable(ctx context.Context, room store.Room) ([]store.Entry, error) {
	if !room.MayDelete() {
		return nil, nil
	}
	isBusy, err := b.client.UsesTemporarySpace(ctx)
	if err != nil || isBusy {
		return nil, err
	}
	sets, err := b.client.Sets(ctx)
	if err != nil {
		return nil, err
	}
	here := map[string]bool{}
	for _, set := range sets {
		here[set.Name] = set.Location.Same(b.at) && set.Volumes > 0 && !set.Finished.IsZero()
	}
	list, err := b.owner.Dir.List()
	if err != nil {
		return nil, err
	}
	list, err = b.owner.Expendable(list, time.Now())
	return slices.DeleteFunc(list, func(e store.Entry) bool { return e.Volumes == nil || !here[e.Volumes.Name] }), err
}

// free deletes snapshots with their backups, one after another, until so many bytes are left.
func (b budget) free(ctx context.Context, old []store.Entry, room store.Room, wanted int64) (store.Room, error) {
	for _, e := range old {
		if room.Left() >= wanted || !room.MayDelete() {
			break
		}
		if err := b.owner.Dir.Delete(e.Name); err != nil {
			return room, err
		}
		log.G(ctx).WithField("path", e.Location).Info("deleted old snapshot to make room")
		if err := b.client.Forget(ctx, e.Volumes.Name); err != nil {
			return room, err
		}
		// A repository on a server that is down fails each prune, so the measurement decides.
		pruneErr := b.client.Prune(ctx)
		before := room
		var err error
		if room, err = b.measure(ctx); err != nil {
			return before, err
		}
		if pruneErr != nil && room.Left() <= before.Left() {
			log.G(ctx).WithError(pruneErr).Warn("failed to delete old backups of volumes")
			break
		}
	}
	return room, ctx.Err()
}
