package kubelet

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"k8s.io/kubernetes/pkg/volume"
	volumeutil "k8s.io/kubernetes/pkg/volume/util"
	"k8s.io/mount-utils"
)

// Upstream (Kubernetes 1.37) skips fsGroup for a local volume that another pod has mounted, to protect
// a pod with another group. That includes a deleted pod whose replacement is faster than the unmount.

// sharedOwnership applies the fsGroup of a pod also then, if the volume has this group already.
type sharedOwnership struct {
	volume.Mounter
	plugin volume.VolumePlugin
	dir    string // of the volume
}

// SetUp mounts the volume and applies fsGroup.
func (m sharedOwnership) SetUp(args volume.MounterArgs) error {
	skipped := args.FsGroup != nil && !m.GetAttributes().ReadOnly && hasGroup(m.dir, *args.FsGroup) && m.mountedOnlyByOthers()
	if err := m.Mounter.SetUp(args); err != nil || !skipped {
		return err
	}
	done := volumeutil.FSGroupCompleteHook(m.plugin, nil)
	if err := volume.NewVolumeOwnership(m.Mounter, m.GetPath(), args.FsGroup, args.FSGroupChangePolicy, done).ChangePermissions(); err != nil {
		return fmt.Errorf("apply fsGroup to %s: %w", m.dir, err)
	}
	return nil
}

// mountedOnlyByOthers is false after a restart of kelp, which sets up the volumes of running pods again.
func (m sharedOwnership) mountedOnlyByOthers() bool {
	refs, err := mount.New("").GetMountRefs(m.dir)
	podMount := func(ref string) bool { return strings.Contains(ref, "/pods/") }
	_, own, _ := strings.Cut(m.GetPath(), "/pods/") // the kubelet's directory can be a link
	return err == nil && slices.ContainsFunc(refs, podMount) && !slices.ContainsFunc(refs, func(ref string) bool { return strings.HasSuffix(ref, own) })
}

func hasGroup(path string, group int64) bool {
	info, err := os.Stat(path)
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int64(stat.Gid) == group
}
