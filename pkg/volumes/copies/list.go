package copies

import (
	"cmp"
	"path/filepath"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// List returns the copies of each claim, the newest first. They include those of earlier claims with
// the same name.
func List(f Facts) map[string][]Copy {
	all := map[string][]Copy{}
	add := func(list []Copy) {
		for _, c := range list {
			all[c.Claim] = append(all[c.Claim], c)
		}
	}
	add(f.backups())
	for name, node := range f.Nodes {
		add(entriesOf(name, Trash, node.Trash))
		add(entriesOf(name, Standby, node.Standbys))
		add(f.directoriesOf(name, node))
	}
	add(f.unreachableDirectories())
	for claim, list := range all {
		f.markUnconfirmed(claim, list)
		f.markSetAsideStandbys(list)
		f.order(list)
		list = append(f.unreachableTargets(list), list...)
		all[claim] = list
	}
	return all
}

// ClaimOf returns the claim that a PersistentVolume was bound to, as namespace/name.
func ClaimOf(pv *corev1.PersistentVolume) string {
	return pv.Spec.ClaimRef.Namespace + "/" + pv.Spec.ClaimRef.Name
}

func identityOf(pv *corev1.PersistentVolume) Identity {
	return IdentityOf(pv.Name, volumedir.ShapeOf(pv))
}

func (f Facts) backups() (list []Copy) {
	for _, b := range repository.BackupsOf(f.Repositories, func(repository.Record) bool { return true }) {
		r := b.Repository
		c := Copy{Kind: Backup, State: Usable, Claim: r.Claim, Time: b.Time, Bytes: b.Bytes, Backup: b, descent: b.Descent()}
		c.Identity = IdentityOf(r.Volume, r.Shape)
		if !r.Location.InBucket() {
			c.Node = r.Location.Server
		}
		if err := f.Nodes[c.Node].Err; !job.IsFailure(err) { // a dead disk of volumes says nothing about backups
			c.silence, c.onLostServer = err, f.Lost[c.Node]
		}
		switch {
		case f.GoneServers[c.Node]:
			c.State = Gone
		case b.FreezeFailed():
			c.State = NotConsistent
		case r.Problem != "":
			c.State = Damaged
		}
		list = append(list, c)
		// An administrator can bind a retained volume to another claim. The name of a static one proves
		// nothing, because it can be used again for other data.
		if pv := f.Volumes[r.Volume]; pv != nil && !volumedir.IsStatic(pv) && ClaimOf(pv) != r.Claim {
			c.Claim = ClaimOf(pv)
			list = append(list, c)
		}
	}
	return list
}

// entriesOf returns the copies for the entries in the trash of a node, or for its standby copies.
func entriesOf(node string, kind Kind, entries []job.Deleted) (list []Copy) {
	for _, d := range entries {
		c := Copy{Kind: kind, State: Usable, Claim: d.Claim, Time: d.DataTime(), Bytes: d.Bytes, Node: node, Entry: d}
		c.Identity = IdentityOf(volumedir.VolumeOf(d.Directory), d.Shape)
		c.descent = d.Descent()
		c.subvolume = d.Subvolume
		if d.Reason == volumedir.DataReplaced {
			c.State = Replaced
		}
		if d.Undated {
			c.State = Undated
		}
		list = append(list, c)
	}
	return list
}

func (f Facts) directoriesOf(name string, node Node) (list []Copy) {
	for _, v := range node.Volumes {
		directory := filepath.Base(v.Path)
		if v.State != volumedir.Present || !volumedir.ValidName(directory) {
			continue
		}
		c := Copy{Kind: Directory, Time: f.Now, Bytes: -1, Node: name, Path: v.Path, subvolume: v.Subvolume}
		c.descent = descent.Copy{Kind: descent.Directory, Stamp: node.Stamps[volumedir.VolumeOf(directory)]}
		c.Claim, c.Identity = f.ownerOf(directory, c.Stamp())
		switch pv := f.Volumes[c.Volume]; {
		case f.IsStray(name, v.Path):
			tree := node.Strays[job.TreeID(v.Path)]
			c.State = Usable
			c.Time = tree.Changed
			c.Bytes = cmp.Or(tree.Bytes, -1)
		case f.Claims[pv.Spec.ClaimRef.UID]:
			c.State = InUse
		default:
			c.State = Released
			c.Time = releaseTime(pv, f.Now)
		}
		list = append(list, c)
	}
	return list
}

func releaseTime(pv *corev1.PersistentVolume, otherwise time.Time) time.Time {
	if at, isReleased := volumedir.ReleasedAt(pv); isReleased {
		return at
	}
	return otherwise
}

// IsStray reports whether no PersistentVolume leads to the directory with a path on a node. The
// restore of an older snapshot leaves such directories, and so does a node that was lost.
func (f Facts) IsStray(node, path string) bool {
	pv := f.Volumes[volumedir.VolumeOf(filepath.Base(path))]
	return pv == nil || volumedir.NodeOf(pv) != node || volumedir.NodePathOf(volumedir.PathOf(pv)) != volumedir.NodePathOf(path)
}

// ownerOf returns the claim and the volume of a directory. Its name has both, but not the origin, and
// can be truncated.
func (f Facts) ownerOf(directory string, stamp descent.Stamp) (claim string, v Identity) {
	volume := volumedir.VolumeOf(directory)
	if pv := f.Volumes[volume]; pv != nil {
		return ClaimOf(pv), identityOf(pv)
	}
	backups := repository.BackupsOf(f.Repositories, func(r repository.Record) bool { return r.Volume == volume })
	if len(backups) > 0 {
		newest := backups[0].Repository
		return newest.Claim, IdentityOf(volume, newest.Shape)
	}
	claim = volumedir.ClaimOf(directory)
	if pv := f.continuedVolume(claim, stamp); pv != nil {
		return claim, Identity{Volume: volume, Origin: identityOf(pv).Origin}
	}
	return claim, Identity{Volume: volume, Origin: volume}
}

// continuedVolume returns the PersistentVolume of a claim if a stamp says that its data has been there, or nil.
func (f Facts) continuedVolume(claim string, stamp descent.Stamp) *corev1.PersistentVolume {
	object := f.ClaimsByName[claim]
	if object == nil || !stamp.Contains(volumedir.RootOf(object.Spec.VolumeName)) {
		return nil
	}
	if pv := f.Volumes[object.Spec.VolumeName]; pv != nil && ClaimOf(pv) == claim {
		return pv
	}
	return nil
}

// unreachableDirectories returns the directories of the volumes whose nodes have not responded.
func (f Facts) unreachableDirectories() (list []Copy) {
	for _, pv := range f.Volumes {
		if node := volumedir.NodeOf(pv); f.Nodes[node].Err != nil {
			list = append(list, f.unreachableDirectory(node, ClaimOf(pv), identityOf(pv)))
		}
	}
	return list
}

// unreachableTargets returns the directory to which the last move of a claim has led, if its node has not
// responded. After the restore of an older snapshot, only the source of the move knows of it.
func (f Facts) unreachableTargets(list []Copy) []Copy {
	last, _ := first(list, func(c Copy) bool { return c.Kind != Backup && !c.Entry.IsStandby() && c.State != Unconfirmed })
	target := last.Entry.MovedTo
	if f.Nodes[target].Err == nil {
		return nil
	}
	return []Copy{f.unreachableDirectory(target, last.Claim, last.Identity)}
}

func (f Facts) unreachableDirectory(node, claim string, v Identity) Copy {
	return Copy{Kind: Directory, State: Unreachable, Claim: claim, Identity: v, Time: f.Now, Bytes: -1, Node: node, silence: f.Nodes[node].Err}
}
