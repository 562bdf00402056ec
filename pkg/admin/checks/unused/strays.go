package unused

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// CheckStrays reports the directories of volumes that no PersistentVolume refers to.
func CheckStrays(e observe.Evidence) (list []issue.Issue) {
	if !e.Server || e.Lacks("persistentvolumes") {
		return nil
	}
	for _, s := range e.Storage {
		if s.Err == "" {
			list = append(list, unusedDirectories(e, s)...)
		}
	}
	return list
}

func unusedDirectories(e observe.Evidence, s observe.Storage) []issue.Issue {
	referenced := referencedDirectories(e, s.Node)
	var list []issue.Issue
	for _, v := range s.Volumes {
		name := filepath.Base(v.Path)
		if v.State == volumedir.Missing || !volumedir.ValidName(name) || filepath.Clean(v.Path) != v.Path || referenced[v.Path] || isProvisioning(e, name) {
			continue
		}
		i := slices.IndexFunc(e.Cluster.Volumes, func(pv corev1.PersistentVolume) bool { return pv.Name == volumedir.VolumeOf(name) })
		if i >= 0 && isAt(&e.Cluster.Volumes[i], s.Node, volumedir.NodePathOf(v.Path)) {
			continue // missingVolumes reports that it has another path
		}
		list = append(list, strayDirectory(e, s.Node, v.Path, i >= 0))
	}
	return list
}

func isAt(pv *corev1.PersistentVolume, node, nodePath string) bool {
	return volumedir.NodeOf(pv) == node && volumedir.NodePathOf(volumedir.PathOf(pv)) == nodePath
}

// strayDirectory offers to delete a directory only if no object can mean it.
func strayDirectory(e observe.Evidence, node, dir string, hasVolumeElsewhere bool) issue.Issue {
	claim := volumedir.ClaimOf(filepath.Base(dir))
	f := issue.NewWarning(issue.SubjectVolumes, fmt.Sprintf("directory %s on node %s has no PersistentVolume", dir, node),
		"its PersistentVolume was deleted without the data, or is newer than a restored snapshot",
		"to compare it with the other copies of its claim, list them with kelp volume list "+claim)
	switch {
	case hasVolumeElsewhere:
		f.Cause = "its PersistentVolume is on another node or disk, and this directory may contain writes that are missing from the volume"
		f.Next = append(f.Next, "copy what you need, then move the directory out of "+filepath.Dir(dir))
	case e.Cluster.Errs["persistentvolumeclaims"] != "", e.Cluster.Errs["pods"] != "", isAwaited(e, dir), isHostPath(e, node, dir):
		f.Cause = "a claim or a pod may still need it"
	default:
		f.Next = append(f.Next,
			"to use the data, "+copies.ImportAdvice(claim),
			suggest.Deleting("to delete this data of "+claim+" for good, which may be its only copy", suggest.On(node, suggest.Command("rm", "-rf", dir, volumedir.Marker(dir)))))
	}
	return f
}

// isAwaited reports whether a claim names the volume of a directory, as during a restore or a move.
func isAwaited(e observe.Evidence, dir string) bool {
	volume := volumedir.VolumeOf(filepath.Base(dir))
	return slices.ContainsFunc(e.Cluster.Claims, func(c corev1.PersistentVolumeClaim) bool { return c.Spec.VolumeName == volume })
}

// isHostPath reports whether a pod of a node has a directory or a part of it as a host path.
func isHostPath(e observe.Evidence, node, dir string) bool {
	usesDir := func(v corev1.Volume) bool {
		return v.HostPath != nil && strings.HasPrefix(filepath.Clean(v.HostPath.Path)+"/", dir+"/")
	}
	return slices.ContainsFunc(e.Cluster.Pods, func(p corev1.Pod) bool {
		return p.Spec.NodeName == node && slices.ContainsFunc(p.Spec.Volumes, usesDir)
	})
}

// referencedDirectories returns the directories of a node to which, or to a part of which, a PersistentVolume can refer.
func referencedDirectories(e observe.Evidence, node string) map[string]bool {
	referenced := map[string]bool{}
	for i := range e.Cluster.Volumes {
		pv := &e.Cluster.Volumes[i]
		on := volumedir.NodeOf(pv)
		if on != "" && on != node {
			continue
		}
		path := volumedir.PathOf(pv)
		for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '/') {
			referenced[path[:end]] = true
		}
	}
	return referenced
}

// isProvisioning reports whether a directory belongs to a claim whose PersistentVolume is about to be
// created.
func isProvisioning(e observe.Evidence, name string) bool {
	return slices.ContainsFunc(e.Cluster.Claims, func(c corev1.PersistentVolumeClaim) bool {
		return c.Status.Phase == corev1.ClaimPending && strings.HasPrefix(name, "pvc-"+string(c.UID)+"_")
	})
}
