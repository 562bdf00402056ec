package disks

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moby/sys/mountinfo"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
)

// Kind is a kind of files, in the words that users read.
type Kind string

// The kinds.
const (
	Volumes        Kind = "volumes"
	Trash          Kind = "the trash of volumes"
	StandbyCopies  Kind = "standby copies" // their size is an upper limit, because they share blocks
	Snapshots      Kind = "snapshots and backups"
	DatastoreFiles Kind = "the datastore"
	Images         Kind = "images and ended containers"
	ImportedImages Kind = "imported images"
	ContainerFiles Kind = "containers' own files"
	PodFiles       Kind = "emptyDir and other files of pods"
	Logs           Kind = "logs"
	KelpFiles      Kind = "other files of kelp"
	Others         Kind = "everything else"
)

// Share is what one kind of files takes of a disk.
type Share struct {
	Kind          Kind
	Bytes, Inodes int64

	// mostBytes and mostInodes are the volumes that have the most of each, in the Share of the Volumes.
	mostBytes, mostInodes portion
}

// portion is the amount that the volume of a claim has.
type portion struct {
	claim  string
	amount int64
}

// add adds the count of a directory, which is a volume if claim is set.
func (s *Share) add(tree Share, claim string) {
	s.Bytes += tree.Bytes
	s.Inodes += tree.Inodes
	if claim != "" && tree.Bytes > s.mostBytes.amount {
		s.mostBytes = portion{claim, tree.Bytes}
	}
	if claim != "" && tree.Inodes > s.mostInodes.amount {
		s.mostInodes = portion{claim, tree.Inodes}
	}
}

// claimOf returns the claim in the name of a volume's directory, or "".
func claimOf(path string) string {
	fields := strings.Split(filepath.Base(path), "_")
	if len(fields) != 3 || !isVolume(fields[0]) {
		return ""
	}
	return fields[1] + "/" + fields[2]
}

// countLimit ends the wait for a count. It suits millions of files on a slow disk.
const countLimit = time.Hour

// Count returns what fills a disk of Measure, by kind and with the most bytes first. It reads every
// directory of kelp there, which can take minutes, and wakes a sleeping disk.
func Count(ctx context.Context, cfg config.Config, d Disk) ([]Share, error) {
	mounts, err := mountinfo.GetMounts(nil)
	if err != nil {
		return nil, fmt.Errorf("list mounts: %w", err)
	}
	dirs := append(contents(cfg), containerDirs(mounts, cfg.Paths())...)
	located := fanout.Ask(ctx, dirs, 0, func(ctx context.Context, dir Dir) (Disk, error) {
		return measureWithin(ctx, dir.Path, disk.Patience)
	})
	var own []Dir
	for _, a := range located {
		if a.Err == nil && a.Value.id == d.id {
			own = append(own, a.Machine)
		}
	}
	shares, err := disk.Ask(ctx, disk.Request{Dir: d.Dir, Operation: "count files in", Limit: countLimit}, func() ([]Share, error) {
		dirs := own
		for _, storage := range nodepaths.AllStorage(cfg.Paths().LocalStorage) {
			dirs = withEntries(dirs, storage)
		}
		return countDirs(ctx, dirs, mounts)
	})
	if err != nil {
		return nil, err
	}
	return d.withRest(shares), nil
}

// withEntries adds each volume, and what other programs have put beside the volumes, if the list has their directory.
func withEntries(dirs []Dir, storage string) []Dir {
	if !slices.ContainsFunc(dirs, func(d Dir) bool { return d.Path == storage }) {
		return dirs
	}
	entries, _ := os.ReadDir(storage)           // the count reports the error
	actual, _ := filepath.EvalSymlinks(storage) // the same
	mounted, _ := mountPoints()                 // Count has just read them
	var inner []Dir
	for _, e := range entries {
		path := filepath.Join(storage, e.Name())
		switch {
		case e.Type() == os.ModeSymlink, strings.HasPrefix(e.Name(), "."):
		case !isVolume(e.Name()):
			inner = append(inner, Dir{Path: path, Kind: Others})
		case e.IsDir() && !mounted[filepath.Join(actual, e.Name())]:
			inner = append(inner, Dir{Path: path, Kind: Volumes})
		}
	}
	return append(inner, dirs...) // the last kind of a path counts
}

// containerDirs returns the writable layers of the containers that run.
func containerDirs(mounts []*mountinfo.Info, p config.Paths) (list []Dir) {
	const native = "io.containerd.snapshotter.v1.native"
	for _, m := range mounts {
		if filepath.Base(m.Mountpoint) != "rootfs" {
			continue
		}
		if _, rest, found := strings.Cut(m.Root, native); found {
			list = append(list, Dir{Path: filepath.Join(p.ContainerdRoot, native, rest), Kind: ContainerFiles})
		} else if _, rest, found := strings.Cut(m.VFSOptions, "upperdir="); found {
			upper, _, _ := strings.Cut(rest, ",")
			list = append(list, Dir{Path: upper, Kind: ContainerFiles})
		}
	}
	return list
}

// countDirs counts each file once, for the nearest directory above it.
func countDirs(ctx context.Context, dirs []Dir, mounts []*mountinfo.Info) ([]Share, error) {
	kinds := map[string]Kind{}
	borders := map[string]bool{}
	for _, dir := range dirs {
		if path, err := filepath.EvalSymlinks(dir.Path); err == nil {
			kinds[path] = dir.Kind
			borders[path] = true
		}
	}
	for _, m := range mounts {
		borders[m.Mountpoint] = true
	}
	var shares []Share
	for path, kind := range kinds {
		if kind == Others {
			continue // it is the rest of the disk
		}
		i := slices.IndexFunc(shares, func(s Share) bool { return s.Kind == kind })
		if i < 0 {
			i = len(shares)
			shares = append(shares, Share{Kind: kind})
		}
		var tree Share
		if err := addTree(ctx, &tree, path, borders); err != nil {
			return nil, fmt.Errorf("count files in %s: %w", path, err)
		}
		shares[i].add(tree, claimOf(path))
	}
	return shares, ctx.Err()
}

// withRest adds the part of the disk that no share explains, and sorts the result.
func (d Disk) withRest(shares []Share) []Share {
	rest := Share{Kind: Others, Bytes: d.Used, Inodes: int64(d.Inodes - d.FreeInodes)}
	for _, s := range shares {
		rest.Bytes -= s.Bytes
		rest.Inodes -= s.Inodes
	}
	standby := slices.IndexFunc(shares, func(s Share) bool { return s.Kind == StandbyCopies })
	if standby >= 0 && rest.Bytes < 0 { // their snapshots have counted the same blocks again
		shares[standby].Bytes = max(shares[standby].Bytes+rest.Bytes, 0)
	}
	rest.Bytes = max(rest.Bytes, 0)
	rest.Inodes = max(rest.Inodes, 0)
	shares = append(shares, rest)
	slices.SortFunc(shares, func(a, b Share) int { return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Kind, b.Kind)) })
	return shares
}
