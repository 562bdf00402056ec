package copies

import (
	"cmp"
	"path/filepath"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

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
		add(f.trashOf(name, node))
		add(f.standbysOf(name, node))
		add(f.directoriesOf(name, node))
	}
	add(f.unreachableDirectories())
	for claim, list := range all {
		f.markUnconfirmed(claim, list)
		dateDiverged(list)
		rankStandbys(list)
		f.markOutdatedStandbys(list)
		f.rankMisdated(list)
		list = append(list, f.unreachableTargets(list)...)
		slices.SortFunc(list, newestFirst)
		all[claim] = list
	}
	return all
}

// newestFirst puts a directory before the backup of the same moment, which needs space and time.
func newestFirst(a, b Copy) int {
	return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(a.Backup.ID, b.Backup.ID), b.Date().Compare(a.Date()),
		cmp.Compare(a.Entry.ID, b.Entry.ID), cmp.Compare(a.Node, b.Node))
}

// ClaimOf returns the claim that a PersistentVolume was bound to, as namespace/name.
func ClaimOf(pv *corev1.PersistentVolume) string {
	return pv.Spec.ClaimRef.Namespace + "/" + pv.Spec.ClaimRef.Name
}

func identityOf(pv *corev1.PersistentVolume) Identity {
	return IdentityOf(pv.Name, volumedir.ShapeOf(pv))
}

func (f Facts) backups() (list []Copy) {
	all := repository.BackupsOf(f.Repositories, func(repository.Record) bool { return true })
	times := f.timesInOrder(all)
	for i, b := range all {
		r := b.Repository
		c := Copy{Kind: Backup, State: Usable, Claim: r.Claim, Identity: IdentityOf(r.Volume, r.Shape), Time: times[i], Bytes: b.Bytes, Backup: b, Lacks: r.Shape.Lacks()}
		if !r.Location.InBucket() {
			c.Node = r.Location.Server
		}
		switch {
		case f.GoneServers[c.Node]:
			c.State = Gone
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

func (f Facts) trashOf(name string, node Node) (list []Copy) {
	for _, d := range node.Trash {
		c := Copy{Kind: Trash, State: Usable, Claim: d.Claim, Time: f.notAfterNow(d.DataTime()), Bytes: d.Bytes, Node: name, Entry: d, Lacks: d.Shape.Lacks()}
		c.Identity = IdentityOf(volumedir.VolumeOf(d.Directory), d.Shape)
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

// notAfterNow keeps a node with a wrong clock from having newer data than the directory in use.
func (f Facts) notAfterNow(t time.Time) time.Time {
	if t.Before(f.Now) {
		return t
	}
	return f.Now.Add(-time.Nanosecond)
}

func (f Facts) directoriesOf(name string, node Node) (list []Copy) {
	for _, v := range node.Volumes {
		directory := filepath.Base(v.Path)
		if v.State != volumedir.Present || !volumedir.ValidName(directory) {
			continue
		}
		c := Copy{Kind: Directory, Time: f.Now, Bytes: -1, Node: name, Path: v.Path, Since: v.Since, subvolume: v.Subvolume}
		c.Claim, c.Identity = f.ownerOf(directory)
		switch pv := f.Volumes[c.Volume]; {
		case f.IsStray(name, directory):
			tree := node.Strays[directory]
			c.State = Usable
			c.Time = f.notAfterNow(tree.Changed)
			c.Bytes = cmp.Or(tree.Bytes, -1)
		case f.Claims[pv.Spec.ClaimRef.UID]:
			c.State = InUse
			c.Lacks = volumedir.ShapeOf(pv).Lacks()
		default:
			c.State = Released
			c.Time = f.notAfterNow(releaseTime(pv, f.Now))
		}
		list = append(list, c)
	}
	return list
}

func releaseTime(pv *corev1.PersistentVolume, otherwise time.Time) time.Time {
	if at := pv.Status.LastPhaseTransitionTime; at != nil && pv.Status.Phase == corev1.VolumeReleased {
		return at.Time
	}
	return otherwise
}

// IsStray reports whether no PersistentVolume leads to the directory with a name on a node. The
// restore of an older snapshot leaves such directories, and so does a node that was lost.
func (f Facts) IsStray(node, directory string) bool {
	pv := f.Volumes[volumedir.VolumeOf(directory)]
	return pv == nil || volumedir.NodeOf(pv) != node
}

// ownerOf returns the claim and the volume of a directory. Its name has both, but not the origin, and
// can be truncated.
func (f Facts) ownerOf(directory string) (claim string, v Identity) {
	volume := volumedir.VolumeOf(directory)
	if pv := f.Volumes[volume]; pv != nil {
		return ClaimOf(pv), identityOf(pv)
	}
	backups := repository.BackupsOf(f.Repositories, func(r repository.Record) bool { return r.Volume == volume })
	if len(backups) > 0 {
		newest := backups[0].Repository
		return newest.Claim, IdentityOf(volume, newest.Shape)
	}
	return volumedir.ClaimOf(directory), Identity{Volume: volume, Origin: volume}
}

// unreachableDirectories returns the directories of the volumes whose nodes have not responded.
func (f Facts) unreachableDirectories() (list []Copy) {
	for _, pv := range f.Volumes {
		if node := volumedir.NodeOf(pv); f.Nodes[node].Err != nil {
			list = append(list, Copy{Kind: Directory, State: Unreachable, Claim: ClaimOf(pv), Identity: identityOf(pv), Time: f.Now, Bytes: -1, Node: node})
		}
	}
	return list
}

// unreachableTargets returns the directory to which the last move of a claim has led, if its node has not
// responded. After the restore of an older snapshot, only the source of the move knows of it.
func (f Facts) unreachableTargets(list []Copy) []Copy {
	var last Copy
	for _, c := range list {
		if c.Kind != Backup && !c.Entry.IsStandby() && c.State != Unconfirmed && c.Time.After(last.Time) {
			last = c
		}
	}
	target := last.Entry.MovedTo
	if f.Nodes[target].Err == nil {
		return nil
	}
	return []Copy{{Kind: Directory, State: Unreachable, Claim: last.Claim, Identity: last.Identity, Time: f.Now, Bytes: -1, Node: target}}
}

// dateDiverged corrects the times that come from the last change of a file. Such a directory also has
// all that a later backup of it has.
func dateDiverged(list []Copy) {
	for i, c := range list {
		if !c.hasDiverged() || c.Entry.IsStandby() {
			continue
		}
		for _, b := range list {
			isOfDirectory := b.Kind == Backup && b.Volume == c.Volume && tookLastBackup(c.Node, b.Backup)
			whileThere := c.Kind == Directory || b.Time.Before(c.Entry.Deleted)
			if isOfDirectory && whileThere && b.Time.After(list[i].Time) {
				list[i].Time = b.Time
			}
		}
	}
}

// tookLastBackup reports whether a backup is the last in its repository, and was made on a node.
func tookLastBackup(node string, b repository.Stored) bool {
	all := b.Repository.Backups
	return b.Repository.Shape.Node == node && all[len(all)-1].ID == b.ID
}
