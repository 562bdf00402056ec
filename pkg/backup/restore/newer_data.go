package restore

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/backup/versions"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// rollBackFlag takes the data back too.
const rollBackFlag = "--roll-back-volumes"

// dataPlan predicts which data the first start gives the volumes. In doubt, the data is newer than the snapshot.
type dataPlan struct {
	history
	set      string // of the snapshot's backups, or ""
	rollBack bool
	// onlyBackups is set if a missing volume gets no copy from the trash. Alone is set if this machine is the only
	// server, and has no such copies.
	onlyBackups, alone bool
	// missing reports whether a volume is known to be gone from its node.
	missing func(*corev1.PersistentVolume) bool
}

func (m *setup) dataPlanOf(h history) dataPlan {
	lost := lostNames(m.lost)
	stored, _ := os.ReadDir(m.cfg.Paths().LocalStorage) // a new machine has no such directory
	p := dataPlan{
		history: h, rollBack: m.opts.RollBackVolumes, onlyBackups: m.opts.Prefer == copies.PreferBackup,
		alone: m.isNew && !m.opts.KeepServers && len(stored) == 0,
		missing: func(pv *corev1.PersistentVolume) bool {
			if node := volumedir.NodeOf(pv); node != m.cfg.Node.Name {
				return slices.Contains(lost, node)
			}
			_, err := os.Lstat(volumedir.PathOf(pv))
			return errors.Is(err, fs.ErrNotExist)
		},
	}
	if v := m.snapshot.Volumes; v != nil {
		p.set = v.Name
	}
	return p
}

// check returns a *versions.Error if older images would start on newer data, and nil otherwise.
func (p dataPlan) check() *versions.Error {
	refusal := &versions.Error{BackFlag: rollBackFlag}
	refusal.Downgrades = versions.Compare(p.saved.objects, objectsOf(p.later), func(c versions.Claim) bool {
		if !p.staysNewer(c) {
			return false
		}
		if !p.canRollBack(p.volumeOf(c)) {
			refusal.WithoutBackup = append(refusal.WithoutBackup, c.Namespace+"/"+c.Name)
		}
		return true
	})
	if len(refusal.Downgrades) == 0 {
		return nil
	}
	slices.Sort(refusal.WithoutBackup)
	return refusal
}

func objectsOf(moments []moment) (lists [][]objects.Object) {
	for _, m := range moments {
		lists = append(lists, m.objects)
	}
	return lists
}

// volumeOf returns nil for a claim that was pending.
func (p dataPlan) volumeOf(c versions.Claim) *corev1.PersistentVolume {
	return p.saved.volumes[c.Volume]
}

func (p dataPlan) staysNewer(c versions.Claim) bool {
	pv := p.volumeOf(c)
	switch {
	case pv == nil:
		return true
	case p.rollBack && p.canRollBack(pv):
		return false
	case !p.getsBackup(pv):
		return true
	}
	// The images of the first moment that lists the newest backup have written its data.
	var newest repository.Backup
	since := len(p.later)
	for i, m := range slices.Backward(append(slices.Clone(p.later), p.saved)) {
		for _, b := range m.backupsOf(pv) {
			if b.Time.After(newest.Time) {
				newest, since = b, i
			}
		}
	}
	isSame := func(other versions.Claim) bool { return other == c }
	return len(versions.Compare(p.saved.objects, objectsOf(p.later[since:]), isSame)) > 0
}

// getsBackup reports whether a volume is missing, and can get no other copy than its newest backup.
func (p dataPlan) getsBackup(pv *corev1.PersistentVolume) bool {
	if !p.missing(pv) {
		return false
	}
	movedAway := slices.ContainsFunc(p.later, func(m moment) bool { return m.volumes[pv.Name] != nil && !p.missing(m.volumes[pv.Name]) })
	hasNoOtherCopy := p.alone && !movedAway
	return p.onlyBackups || hasNoOtherCopy
}

// canRollBack reports whether --roll-back-volumes replaces the data of a volume with a backup that still exists.
func (p dataPlan) canRollBack(pv *corev1.PersistentVolume) bool {
	if pv == nil {
		return false
	}
	if !volumes.IsLocal(pv) && !p.missing(pv) { // kelp never replaces the data of a static volume
		return false
	}
	return slices.ContainsFunc(p.saved.backupsOf(pv), func(b repository.Backup) bool {
		inSnapshot := p.set == "" || b.Set == p.set
		return inSnapshot && !b.FreezeFailed() && !p.wasPruned(pv, b)
	})
}

func (p dataPlan) wasPruned(pv *corev1.PersistentVolume, b repository.Backup) bool {
	for _, m := range p.later {
		if its := m.backupsOf(pv); len(its) > 0 {
			return !slices.ContainsFunc(its, func(other repository.Backup) bool { return other.ID == b.ID })
		}
	}
	return false
}

// backupsOf returns the backups with the data of a volume.
func (m moment) backupsOf(pv *corev1.PersistentVolume) (list []repository.Backup) {
	origin := copies.IdentityOf(pv.Name, volumedir.ShapeOf(pv)).Origin
	for _, r := range m.repositories {
		if r.HasBackups() && r.Origin() == origin {
			list = append(list, r.Backups...)
		}
	}
	return list
}

// decide asks the user if older images would start on newer data. It returns the options with that choice.
func (m *setup) decide(h history) (Options, error) {
	opts := m.opts
	if opts.KeepNewerData {
		return opts, nil
	}
	refusal := m.dataPlanOf(h).check()
	if refusal == nil {
		return opts, nil
	}
	if !opts.Attended {
		refusal.Command = "kelp snapshot restore " + opts.Source
	}
	if opts.Choose == nil {
		return opts, refusal
	}
	takeBack, err := opts.Choose(refusal)
	if takeBack {
		opts.RollBackVolumes = true
	}
	if takeBack && opts.Prefer == copies.PreferNewest {
		opts.Prefer = ""
	}
	return opts, err
}
