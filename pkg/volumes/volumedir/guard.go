package volumedir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Guard keeps the pods of a node from volumes whose data is gone.
type Guard struct {
	Paths config.Paths
	Node  string
}

// Check is Storage.CheckMount, and also checks static volumes. The PersistentVolume may be nil.
func (g Guard) Check(ctx context.Context, path string, pv *corev1.PersistentVolume) (ours bool, err error) {
	storage := At(g.Paths.LocalStorage)
	if err := storage.checkSetup(path); err != nil {
		return true, err
	}
	if ours, err = storage.Of(path).CheckMount(ctx, path); ours || pv == nil {
		return ours, err
	}
	if !IsStatic(pv) {
		return storage.checkFormerMount(ctx, path)
	}
	s := Static{PathOf(pv), storage}
	v, err := s.Inspect()
	switch {
	case errors.Is(err, unix.ENOTDIR):
		return false, nil // a device or a file
	case err != nil || v.Held:
		return false, cmp.Or(err, v.Err())
	}
	m := mount{pv: pv, node: g.Node, epoch: g.epoch(), record: s.record(), exists: exists(s.Path)}
	accept := filepath.Join(s.Path, acceptFile)
	accepted := exists(accept)
	if reason := m.whyDataIsGone(); reason != "" && v.State == Missing && !accepted {
		return false, fmt.Errorf("directory %s on node %s has no data, and %s: mount its disk, copy the data there, or run kelp volume restore; to start without the data, run there: mkdir -p %[1]s && touch %[4]s", s.Path, g.Node, reason, accept)
	}
	err = s.remember(func(r *staticRecord) { r.Mounted, r.Epoch, r.HadData = true, m.epoch.ID, v.State == Present })
	if err == nil && accepted {
		err = os.Remove(accept) // databases want an empty directory
	}
	if err != nil { // a full disk must not stop the pod
		log.G(ctx).WithError(err).WithField("path", s.Path).Warn("failed to mark volume")
	}
	return false, nil
}

// epoch returns the last restore or reset of the cluster that this machine knows of.
func (g Guard) epoch() fencing.Epoch {
	own, _ := fencing.Current(g.Paths) // only servers have one
	var seen fencing.Generation
	if _, err := atomicfile.ReadJSON(g.Paths.Generation, &seen); err != nil || own.ID != "" {
		return own
	}
	return seen.Epoch
}

// mount is the request of a pod for a static volume without files.
type mount struct {
	pv     *corev1.PersistentVolume
	node   string
	epoch  fencing.Epoch
	record staticRecord
	exists bool // the directory does
}

// whyDataIsGone returns why the volume should have files, or "" if it may be empty.
func (m mount) whyDataIsGone() string {
	bound := cmp.Or(m.pv.Status.LastPhaseTransitionTime, &m.pv.CreationTimestamp).Time
	firstSinceRestore := bound.Before(m.epoch.At) && m.record.Epoch != m.epoch.ID
	wasEmptyHere := m.record.Mounted && m.exists && !m.record.HadData
	switch home := NodeOf(m.pv); {
	case firstSinceRestore && !wasEmptyHere:
		return "its claim is older than the recovery of the cluster"
	case home != "" && home != m.node && !wasEmptyHere:
		return "the volume belongs to node " + home
	case home != "" && m.record.HadData && !m.exists:
		return "it had some before"
	}
	return ""
}

// NoteStaticData records which static volumes have got their first data since a pod mounted them.
func (s Storage) NoteStaticData() {
	files, _ := os.ReadDir(s.staticRecords()) // most nodes have none
	for _, f := range files {
		var r staticRecord
		if _, err := atomicfile.ReadJSON(filepath.Join(s.staticRecords(), f.Name()), &r); err != nil || r.HadData {
			continue
		}
		static := Static{r.Path, s}
		if v, err := static.Inspect(); err == nil && v.State == Present {
			_ = static.remember(func(r *staticRecord) { r.HadData = true }) // the next call tries again
		}
	}
}
