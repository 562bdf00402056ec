package node

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// eventTimeout limits an event, because the API may be down while a disk fills.
const eventTimeout = 2 * time.Second

// reclaimer frees space in the trash of a node.
type reclaimer struct {
	trash volumedir.Trash
	short func(dir string, need int64) (bool, error)
	warn  func(ctx context.Context, message string)
}

func (m Machine) reclaimer() reclaimer {
	return reclaimer{trash: m.storage().Trash(), short: disk.Short, warn: m.warnOfPurge}
}

// reclaimIfShort is reclaim, unless the disk has need bytes beyond its reserve.
func (r reclaimer) reclaimIfShort(ctx context.Context, e volumedir.Entry, fate volumedir.Fate, need int64) error {
	short, err := r.short(r.trash.Dir(), need)
	if err != nil || !short {
		return err
	}
	return r.reclaim(ctx, e, fate)
}

// reclaim deletes an entry before its time, if its fate allows that.
func (r reclaimer) reclaim(ctx context.Context, e volumedir.Entry, fate volumedir.Fate) error {
	deleted, err := r.trash.Expire(ctx, e, fate, true)
	if !deleted {
		return err
	}
	log.G(ctx).WithField("name", e.Claim).WithField("path", r.trash.Path(e.ID)).
		Warn("deleted volume from the trash early, because disk space is short")
	r.warn(ctx, fmt.Sprintf("disk space is short: deleted the former data of claim %s (%s at %s, ID %s) from the trash",
		e.Claim, e.Reason, e.Deleted.UTC().Format(time.RFC3339), e.ID))
	// btrfs counts deleted files as free only with its next transaction.
	_ = atomicfile.SyncFileSystem(r.trash.Dir()) // at worst one more entry is deleted
	return nil
}

// warnOfPurge records an event of this node.
func (m Machine) warnOfPurge(ctx context.Context, message string) {
	node := corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: m.Name, UID: types.UID(m.Name)} // as the kubelet names it
	m.warnOf(ctx, node, "VolumeTrashPurged", message)
}

// warnOf records an event of an object.
func (m Machine) warnOf(ctx context.Context, object corev1.ObjectReference, reason, message string) {
	client, err := m.API()
	if err != nil {
		return // the log has it
	}
	ctx, cancel := context.WithTimeout(ctx, eventTimeout)
	defer cancel()
	kubeclient.Record(ctx, client, kubeclient.Event{Object: object, Warning: true, Reason: reason, Message: message, Component: "volumes", Node: m.Name})
}
