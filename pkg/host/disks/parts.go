package disks

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// maxParts limits a Reading to the largest volumes, and the largest parts of pods.
const maxParts = 500

// Part is what one volume, pod or container takes of a Share.
type Part struct {
	Kind Kind `json:"kind"`
	// Name is the directory of a volume, the UID of a pod, or the ID of a container.
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`

	path string
}

func volumeParts(ctx context.Context, cfg config.Config) []Part {
	var all []Part
	for _, storage := range nodepaths.AllStorage(cfg.Paths().LocalStorage) {
		all = append(all, partsIn(ctx, storage, Volumes)...)
	}
	return slices.DeleteFunc(all, func(p Part) bool { return !isVolume(p.Name) })
}

// isVolume reports whether a name in the storage directory is like those that the provisioner gives.
func isVolume(name string) bool { return strings.HasPrefix(name, "pvc-") }

func podParts(ctx context.Context, cfg config.Config) []Part {
	list := partsIn(ctx, filepath.Join(cfg.Paths().KubeletRoot, "pods"), PodFiles)
	for _, p := range partsIn(ctx, "/var/log/pods", Logs) { // NAMESPACE_NAME_UID
		p.Name = p.Name[strings.LastIndex(p.Name, "_")+1:]
		list = append(list, p)
	}
	mounts, _ := mountinfo.GetMounts(nil) // countParts fails, too
	for i, m := range mounts {
		for _, dir := range containerDirs(mounts[i:i+1], cfg.Paths()) {
			list = append(list, Part{Kind: ContainerFiles, Name: filepath.Base(filepath.Dir(m.Mountpoint)), path: dir.Path})
		}
	}
	return list
}

// partsIn returns the visible directories in a directory, or none if that cannot be read.
func partsIn(ctx context.Context, dir string, kind Kind) []Part {
	list, _ := disk.Ask(ctx, disk.Request{Dir: dir, Operation: "list parts of", Limit: disk.Patience}, func() (list []Part, err error) {
		actual, err := filepath.EvalSymlinks(dir)
		if err != nil {
			return nil, err
		}
		entries, err := os.ReadDir(actual)
		for _, e := range entries {
			if e.IsDir() && !strings.HasPrefix(e.Name(), ".") {
				list = append(list, Part{Kind: kind, Name: e.Name(), path: filepath.Join(actual, e.Name())})
			}
		}
		return list, err
	})
	return list
}

// countParts returns the parts that are on a disk and could be counted, the largest first.
func countParts(ctx context.Context, d Disk, parts []Part) []Part {
	parts = slices.DeleteFunc(parts, func(p Part) bool {
		located, err := measureWithin(ctx, p.path, disk.Patience)
		return err != nil || located.id != d.id
	})
	if len(parts) == 0 {
		return nil
	}
	list, _ := disk.Ask(ctx, disk.Request{Dir: d.Dir, Operation: "count parts of", Limit: countLimit}, func() (list []Part, err error) {
		borders, err := mountPoints()
		if err != nil {
			return nil, err
		}
		for _, p := range parts {
			var share Share
			if err := addTree(ctx, &share, p.path, borders); err == nil {
				p.Bytes = share.Bytes
				list = append(list, p)
			}
		}
		return list, nil
	})
	slices.SortFunc(list, func(a, b Part) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return list[:min(len(list), maxParts)]
}
