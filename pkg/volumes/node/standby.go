package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/standby/primary"
	"github.com/kelp-project/kelp/pkg/volumes/standby/replica"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// standbys are this machine's sides of its pairs.
type standbys struct {
	// Sources must run as a component of their own.
	Sources *primary.Sources
	// Replicas get their copies through the endpoint of a server.
	Replicas *replica.Store
}

func (m Machine) newStandbys() standbys {
	return standbys{Sources: primary.New(m.AsPrimary()), Replicas: replica.NewStore(m.Paths.LocalStorage, standby.Uptime)}
}

// AsPrimary returns what the primary of a pair needs to know about the machine.
func (m Machine) AsPrimary() primary.Machine {
	return primary.Machine{Storage: m.Paths.LocalStorage, Cgroups: m.Cgroups, Holds: m.holdsDir(), Servers: m.Servers, Connect: m.connect, Now: standby.Uptime}
}

// connect returns a client for a server, with the current certificate of the node.
func (m Machine) connect(server string) (peer.Client, error) {
	address, err := m.ServerURL(server)
	if err != nil {
		return peer.Client{}, err
	}
	own, err := tls.LoadX509KeyPair(m.Identity.Cert, m.Identity.Key)
	if err != nil {
		return peer.Client{}, fmt.Errorf("read node certificate: %w", err)
	}
	ca, err := os.ReadFile(m.CAFile)
	if err != nil {
		return peer.Client{}, err
	}
	settings, err := pki.ClientTLS(ca, own)
	if err != nil {
		return peer.Client{}, err
	}
	return peer.New(address, settings, 0), nil
}

// serversOf returns the names of the servers that a machine knows, its own first.
func serversOf(cfg config.Config) (list []string, _ error) {
	if atomicfile.Exists(cfg.Paths().TokenFile) {
		list = append(list, cfg.Node.Name)
	}
	known, _, err := membership.Read(cfg.Paths())
	for _, s := range known.Servers {
		list = append(list, s.Name)
	}
	return list, err
}

// CheckVolume is volumedir.Guard.Check, and also rejects a volume whose standby may have taken over.
func (w *Worker) CheckVolume(ctx context.Context, path string, pv *corev1.PersistentVolume) (ours bool, err error) {
	if err := w.Sources.CheckMount(path); err != nil {
		return true, err
	}
	return volumedir.Guard{Paths: w.machine.Paths, Node: w.machine.Name}.Check(ctx, path, pv)
}

// isForPair reports whether the job changes this machine's side of a pair.
func (t *task) isForPair() bool {
	return t.Kind == job.CreateStandby || t.Kind == job.RetireStandby || t.Kind == job.AssignStandby
}

func (t *task) surveyStandbys(ctx context.Context, result *standby.Survey) error {
	if died := t.Sources.DiskDied(); !died.IsZero() {
		*result = standby.Survey{DiskDied: died, Sources: t.Sources.Survey(), Now: time.Now()}
		return nil
	}
	dir := t.Paths.LocalStorage
	// A failing disk still shows its volumes from the cache, which must not count as a reason to delete a copy.
	result.ReadOnly = errors.Is(unix.Access(dir, unix.W_OK), unix.EROFS) || t.Sources.DiskFails()
	if err := btrfs.Check(dir); err != nil {
		result.Unsuited = err.Error()
	}
	space, err := disk.Measure(dir)
	if err != nil {
		return err
	}
	result.Room = space.Spare() - btrfs.ReceiveRoom(space)
	all := t.storage().AtHand(ctx)
	result.Volumes, err = t.listSubvolumes(all)
	if err != nil {
		return err
	}
	if len(t.IDs) > 0 {
		result.Stamps = stampsOf(all)
	}
	for _, id := range t.IDs {
		arrived, err := hasArrived(all, id)
		if err != nil {
			return err
		}
		result.Arrived = append(result.Arrived, arrived)
	}
	result.Histories, err = t.Sources.Histories()
	if err != nil {
		return err
	}
	result.Diverged, err = listDiverged(all)
	if err != nil {
		return err
	}
	result.Sources = t.Sources.Survey()
	result.Replicas, err = t.Replicas.Survey()
	result.Now = time.Now()
	return err
}

// listSubvolumes returns the value of standby.Survey.Volumes.
func (t *task) listSubvolumes(all []volumedir.Storage) (map[string]string, error) {
	list, err := t.storage().List()
	for _, other := range all[1:] {
		more, _ := other.List() // a volume that is not listed counts as out of reach
		list = append(more, list...)
	}
	found := map[string]string{}
	for _, v := range list {
		subvolume, err := btrfs.Inspect(v.Path)
		isKnown := err == nil || errors.Is(err, btrfs.ErrNoSubvolume)
		if isKnown && v.State == volumedir.Present {
			found[filepath.Base(v.Path)] = subvolume.UUID
		}
	}
	return found, err
}

// listStandbyCopies adds the copies that count to a listing of the trash.
func (t *task) listStandbyCopies(result *job.Report) error {
	entries, err := t.Replicas.Entries()
	for _, e := range entries {
		result.StandbyCopies = append(result.StandbyCopies, job.Deleted{Entry: e, Bytes: -1})
	}
	return err
}

// undelete stages an entry of the trash, or the standby copy with its ID, and returns its stamp.
func (t *task) undelete(ctx context.Context, at job.Target) (descent.Stamp, error) {
	if err := t.Replicas.Promote(ctx, t.IDs[0]); err != nil {
		return nil, fmt.Errorf("promote standby copy: %w", err)
	}
	staging := t.storage().Staging(at.Directory, t.Operation)
	err := staging.Undelete(ctx, t.IDs[0])
	return staging.UndeletedStamp(), err
}
