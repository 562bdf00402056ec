package doctor

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// checkStorage compares the directories of local volumes with the PersistentVolumes.
func checkStorage(e Evidence) []Finding {
	if e.Cluster.Errs["persistentvolumes"] != "" {
		return nil
	}
	var list []Finding
	for _, s := range e.Storage {
		volumes := volumesOn(e, s.Node)
		list = append(list, checkVolumeDisk(e, s)...)
		switch {
		case s.Err != "" && len(volumes) > 0:
			list = append(list, unknown(subjectVolumes, fmt.Sprintf("the volumes on node %s were not checked: %s", s.Node, s.Err)))
		case s.Err != "":
		case e.Server:
			list = slices.Concat(list, missingVolumes(s, volumes), unusedDirectories(e, s))
		default:
			list = append(list, missingOnAgent(e, s)...)
		}
	}
	return list
}

// checkVolumeDisk reports a disk on which pods cannot write to their volumes, although they may be ready.
func checkVolumeDisk(e Evidence, s Storage) []Finding {
	f := problem(subjectVolumes, "pods cannot write to their volumes on node "+s.Node, "")
	switch {
	case len(s.Volumes) == 0:
		return nil
	case s.ReadOnly:
		f.Cause = s.Dir + " is on a read-only file system"
		f.Next = []string{on(s.Node, command("findmnt", "--target", s.Dir)), "check the kernel's log for errors of the disk, then make it writable"}
	case s.Full:
		f.Cause = "the disk of " + s.Dir + " has no space or no inodes left"
		f.Next = []string{on(s.Node, command("df", "--output=pcent,ipcent,target", s.Dir))}
	default:
		return nil
	}
	if s.Node == e.Config.Node.Name {
		f = f.follows(diskUnusable)
	}
	return []Finding{f}
}

// volumesOn returns the bound PersistentVolumes that the provisioner created on a node.
func volumesOn(e Evidence, node string) []*corev1.PersistentVolume {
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
func missingVolumes(s Storage, volumes []*corev1.PersistentVolume) []Finding {
	var list []Finding
	for _, pv := range volumes {
		v := volumedir.Volume{Path: volumedir.PathOf(pv), State: volumedir.Missing}
		if filepath.Dir(v.Path) != s.Dir {
			continue // of another provisioner
		}
		if i := slices.IndexFunc(s.Volumes, func(found volumedir.Volume) bool { return found.Path == v.Path }); i >= 0 {
			v = s.Volumes[i]
		}
		if claim := pv.Spec.ClaimRef; v.State != volumedir.Present {
			list = append(list, missingVolume(s.Node, claim.Namespace, claim.Name, v))
		}
	}
	return list
}

// missingOnAgent reports the missing volumes that pods of this agent wait for. An agent cannot list
// PersistentVolumes.
func missingOnAgent(e Evidence, s Storage) []Finding {
	var list []Finding
	for _, v := range s.Volumes {
		var claim corev1.PersistentVolumeClaim
		_, rest, _ := strings.Cut(filepath.Base(v.Path), "_")
		claim.Namespace, claim.Name, _ = strings.Cut(rest, "_")
		if v.State != volumedir.Present && usedByPod(e, &claim, func(p *corev1.Pod) bool { return p.Status.Phase == corev1.PodPending }) {
			list = append(list, missingVolume(s.Node, claim.Namespace, claim.Name, v))
		}
	}
	return list
}

func missingVolume(node, namespace, claim string, v volumedir.Volume) Finding {
	accept := command("touch", volumedir.Marker(v.Path))
	return problem(subjectVolumes, fmt.Sprintf("the volume of PersistentVolumeClaim %s/%s is missing on node %s, so its pods do not start", namespace, claim, node), v.Problem(),
		"if its disk is not mounted, mount it: "+on(node, command("findmnt", "--target", filepath.Dir(v.Path))),
		"or restore its newest backup: "+command("kelp", "volume", "restore", namespace+"/"+claim),
		"or restore the directory yourself, then "+on(node, accept),
		"or continue without the data: "+on(node, command("mkdir", "-p", "-m", "0777", v.Path)+" && "+accept),
		"or delete the claim and its pods: "+command("kelp", "kubectl", "-n", namespace, "delete", "pvc", claim))
}

// unusedDirectories reports directories of volumes that no PersistentVolume refers to.
func unusedDirectories(e Evidence, s Storage) []Finding {
	var list []Finding
	for _, v := range s.Volumes {
		name := filepath.Base(v.Path)
		if v.State == volumedir.Missing || !volumedir.ValidName(name) || filepath.Clean(v.Path) != v.Path || hasVolume(e, s.Node, v.Path) || isProvisioning(e, name) {
			continue
		}
		list = append(list, warning(subjectVolumes, fmt.Sprintf("directory %s on node %s has no PersistentVolume", v.Path, s.Node),
			"its PersistentVolume was deleted without the data, or is newer than a restored snapshot",
			"to use the data, copy it into the volume of a new claim",
			"to delete the data: "+on(s.Node, command("rm", "-rf", v.Path, volumedir.Marker(v.Path)))))
	}
	return list
}

// hasVolume reports whether a PersistentVolume can refer to a directory of a node, or to a part of it.
func hasVolume(e Evidence, node, dir string) bool {
	return slices.ContainsFunc(e.Cluster.Volumes, func(pv corev1.PersistentVolume) bool {
		on := volumedir.NodeOf(&pv)
		return strings.HasPrefix(volumedir.PathOf(&pv)+"/", dir+"/") && (on == "" || on == node)
	})
}

// isProvisioning reports whether a directory belongs to a claim whose PersistentVolume is about to be
// created.
func isProvisioning(e Evidence, name string) bool {
	return slices.ContainsFunc(e.Cluster.Claims, func(c corev1.PersistentVolumeClaim) bool {
		return c.Status.Phase == corev1.ClaimPending && strings.HasPrefix(name, "pvc-"+string(c.UID)+"_")
	})
}
