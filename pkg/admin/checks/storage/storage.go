package storage

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// Check compares the directories of local volumes with the PersistentVolumes.
func Check(e observe.Evidence) []issue.Issue {
	if e.Cluster.Errs["persistentvolumes"] != "" {
		return nil
	}
	var list []issue.Issue
	for _, s := range e.Storage {
		volumes := volumesOn(e, s.Node)
		if s.Err == "" {
			list = append(list, checkDirectories(e, s, volumes)...)
		} else if len(volumes) > 0 {
			list = append(list, issue.NewUnknown(issue.SubjectVolumes, fmt.Sprintf("the volumes on node %s were not checked: %s", s.Node, s.Err)))
		}
	}
	return list
}

// checkDirectories checks each directory of a node by itself, because each can be another disk.
func checkDirectories(e observe.Evidence, node observe.Storage, pvs []*corev1.PersistentVolume) (list []issue.Issue) {
	byNodePath := map[string][]*corev1.PersistentVolume{}
	for _, v := range node.Volumes {
		byNodePath[volumedir.NodePathOf(v.Path)] = nil
	}
	for _, pv := range pvs {
		nodePath := volumedir.NodePathOf(volumedir.PathOf(pv))
		byNodePath[nodePath] = append(byNodePath[nodePath], pv)
	}
	for _, nodePath := range slices.Sorted(maps.Keys(byNodePath)) {
		s := node
		s.Inventory = node.In(nodePath)
		list = append(list, CheckVolumeDisk(e, s)...)
		if e.Server {
			list = append(list, missingVolumes(e, s, byNodePath[nodePath])...)
		} else {
			list = append(list, missingOnAgent(e, s)...)
		}
	}
	return list
}

// CheckVolumeDisk reports a disk on which pods cannot write to their volumes, although they may be ready.
func CheckVolumeDisk(e observe.Evidence, s observe.Storage) []issue.Issue {
	f := issue.NewProblem(issue.SubjectVolumes, "pods cannot write to their volumes on node "+s.Node, "")
	switch {
	case len(s.Volumes) == 0:
		return nil
	case s.ReadOnly:
		f.Cause = s.Dir + " is on a read-only file system"
		f.Next = []string{suggest.On(s.Node, suggest.Command("findmnt", "--target", s.Dir)), "check the kernel's log for errors of the disk, then make it writable"}
	case s.Full:
		f.Cause = "the disk of " + s.Dir + " " + whyFull(s.Inventory)
		f.Next = []string{suggest.On(s.Node, suggest.Command("df", "--output=pcent,ipcent,target", s.Dir))}
	default:
		return nil
	}
	f.About.Name = s.Node
	if s.Node == e.Config.Node.Name {
		f = f.Follows(issue.DiskUnusable)
	}
	return []issue.Issue{f}
}

func whyFull(disk volumedir.Inventory) string {
	switch {
	case disk.NoSpace:
		return "has no space left"
	case disk.NoInodes:
		return "has no inodes left"
	}
	return "is full"
}

// volumesOn returns the bound PersistentVolumes that the provisioner created on a node.
func volumesOn(e observe.Evidence, node string) []*corev1.PersistentVolume {
	var list []*corev1.PersistentVolume
	for i := range e.Cluster.Volumes {
		pv := &e.Cluster.Volumes[i]
		if volumedir.NodeOf(pv) == node && pv.Status.Phase == corev1.VolumeBound && pv.Spec.ClaimRef != nil && volumedir.ValidName(filepath.Base(volumedir.PathOf(pv))) {
			list = append(list, pv)
		}
	}
	return list
}

// missingVolumes reports PersistentVolumes whose directory pods cannot use.
func missingVolumes(e observe.Evidence, s observe.Storage, pvs []*corev1.PersistentVolume) []issue.Issue {
	byName := map[string]volumedir.Volume{}
	for _, found := range slices.Backward(s.Volumes) {
		byName[filepath.Base(found.Path)] = found
	}
	var list []issue.Issue
	for _, pv := range pvs {
		v := volumedir.Volume{Path: volumedir.PathOf(pv), State: volumedir.Missing}
		found, isListed := byName[filepath.Base(v.Path)]
		claim := pv.Spec.ClaimRef
		if filepath.Dir(v.Path) != s.Dir {
			if isListed && !isReported(e, health.VolumeLeftBehind, claim.Namespace+"/"+claim.Name) { // otherwise it is of another provisioner
				list = append(list, leftBehind(s.Node, claim, v.Path, found.Path))
			}
			continue
		}
		if isListed {
			v = found
		}
		if v.State != volumedir.Present {
			list = append(list, missingVolume(e, s, claim.Namespace+"/"+claim.Name, v))
		}
	}
	return list
}

func isReported(e observe.Evidence, code health.Code, object string) bool {
	return e.Status != nil && slices.ContainsFunc(e.Status.Problems, func(p health.Problem) bool { return p.Code == code && p.Object == object })
}

// leftBehind reports a PersistentVolume that leads to a former data directory.
func leftBehind(node string, claim *corev1.ObjectReference, former, current string) issue.Issue {
	return issue.NewProblem(issue.SubjectVolumes, fmt.Sprintf("the volume of PersistentVolumeClaim %s/%s has not followed the data directory of node %s", claim.Namespace, claim.Name, node),
		fmt.Sprintf("its PersistentVolume leads to %s, and not to %s", former, current),
		"keep both directories: the leader changes the PersistentVolume when the new one has all the data, and otherwise says why in kelp status")
}

// missingOnAgent reports the missing volumes that pods of this agent wait for. An agent cannot list
// PersistentVolumes.
func missingOnAgent(e observe.Evidence, s observe.Storage) []issue.Issue {
	var list []issue.Issue
	for _, v := range s.Volumes {
		var claim corev1.PersistentVolumeClaim
		_, rest, _ := strings.Cut(filepath.Base(v.Path), "_")
		claim.Namespace, claim.Name, _ = strings.Cut(rest, "_")
		if v.State != volumedir.Present && observe.UsedByPod(e, &claim, func(p *corev1.Pod) bool { return p.Status.Phase == corev1.PodPending }) {
			list = append(list, missingVolume(e, s, claim.Namespace+"/"+claim.Name, v))
		}
	}
	return list
}

// otherDirectories returns the directories of a claim besides its missing volume. A snapshot from before a
// restore of the claim refers to its former directory.
func otherDirectories(disk observe.Storage, claim string, missing volumedir.Volume) (dirs []string) {
	for _, v := range disk.Volumes {
		isOfClaim := volumedir.ValidName(filepath.Base(v.Path)) && volumedir.ClaimOf(filepath.Base(v.Path)) == claim
		if isOfClaim && v.State == volumedir.Present && v.Path != missing.Path {
			dirs = append(dirs, v.Path)
		}
	}
	return dirs
}

// missingVolume offers the newest copy of a volume. It offers to delete the claim only if all nodes that
// can have a copy were asked. It offers to write to the storage directory only if its disk is mounted: data in
// a bare mount point fills the wrong disk, and the next mount hides it.
func missingVolume(e observe.Evidence, disk observe.Storage, claim string, v volumedir.Volume) issue.Issue {
	node := disk.Node
	var status volumelist.Status
	if i := slices.IndexFunc(e.Volumes.List, func(s volumelist.Status) bool { return s.Claim == claim }); i >= 0 {
		status = e.Volumes.List[i]
	}
	accept := suggest.Command("touch", volumedir.Marker(v.Path))
	restore := suggest.Command("kelp", "volume", "restore", claim, "--prefer", "newest")
	next := []string{"if its disk is not mounted, mount it: " + suggest.On(node, suggest.Command("findmnt", "--target", filepath.Dir(v.Path)))}
	if volumedir.NodePathOf(v.Path) != "" && !disk.Mounted {
		restore += " --dir " + volumedir.DefaultDir
		next = append(next, "if you have mounted a disk there after the volume was created, that hides it: unmount the disk, and copy "+disk.Dir+" to it")
	}
	cause := v.Problem()
	otherwise := "or "
	if !disk.Mounted {
		cause += "; its disk may be unmounted or dead"
		otherwise = "or, only if that disk is lost, "
	}
	others := otherDirectories(disk, claim, v)
	for _, dir := range others {
		next = append(next, otherwise+"use the data of this claim in "+dir+": "+copies.ImportAdvice(claim))
	}
	switch {
	case status.Newest != nil:
		next = append(next, otherwise+"restore "+status.Newest.String()+": "+restore)
	case !status.Searched:
		next = append(next, otherwise+"restore its newest copy: "+restore)
	}
	if disk.Mounted {
		next = append(next,
			"or restore the directory yourself, then "+suggest.On(node, accept),
			"or continue without the data: "+suggest.On(node, suggest.Command("mkdir", "-p", "-m", "0777", v.Path)+" && "+accept))
	}
	if status.Searched && len(others) == 0 {
		namespace, name, _ := strings.Cut(claim, "/")
		next = append(next, suggest.Deleting(otherwise+"delete the claim, whose backups then expire with their snapshots",
			suggest.Command("kelp", "kubectl", "-n", namespace, "delete", "pvc", name)))
	}
	text := fmt.Sprintf("the volume of PersistentVolumeClaim %s is missing on node %s, so its pods do not start", claim, node)
	return issue.NewProblem(issue.SubjectVolumes, text, cause, next...).WithCode(issue.ClusterProblem)
}
