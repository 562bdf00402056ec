package leader

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// withSecondDisk is the only machine that has one, because all machines of a test see the same paths.
const withSecondDisk = "server"

// secondDisk is a file system that the test can also read while its machine has not mounted it.
type secondDisk struct {
	mountPoint, shelf string
	isAway            bool
}

func (s *site) addSecondDisk() {
	data := filepath.Dir(s.machines[withSecondDisk].Paths.LocalStorage)
	s.second = secondDisk{mountPoint: data + "-second", shelf: data + "-shelf", isAway: true}
	must(s.t, os.Mkdir(s.second.mountPoint, 0o755), os.Mkdir(s.second.shelf, 0o755))
	must(s.t, unix.Mount("none", s.second.shelf, "tmpfs", 0, fmt.Sprint("size=", 4*siteDiskSize)), unix.Mount("", s.second.shelf, "", unix.MS_PRIVATE, ""))
	s.mountSecondDisk(true)
	home := s.machines[withSecondDisk].Paths.LocalStorage
	must(s.t, nodepaths.Beside(home).Add(s.second.mountPoint)) // kelp would refuse a new directory in memory
	must(s.t, volumedir.At(home).In(s.second.mountPoint).Make())
	s.t.Cleanup(func() {
		s.mountSecondDisk(false)
		must(s.t, unix.Unmount(s.second.shelf, unix.MNT_DETACH))
	})
}

func (s *site) mountSecondDisk(isMounted bool) {
	switch {
	case isMounted && s.second.isAway:
		must(s.t, unix.Mount(s.second.shelf, s.second.mountPoint, "", unix.MS_BIND, ""))
	case !isMounted && !s.second.isAway:
		must(s.t, unix.Unmount(s.second.mountPoint, unix.MNT_DETACH))
	}
	s.second.isAway = !isMounted
}

// globVolumes returns what matches a pattern in the storage directories of a machine, also on a disk that is away.
func (s *site) globVolumes(node, pattern string) (paths []string) {
	dirs := []string{s.machines[node].Paths.LocalStorage}
	switch {
	case node != withSecondDisk:
	case s.second.isAway:
		dirs = append(dirs, nodepaths.Storage(s.second.shelf))
	default:
		dirs = append(dirs, nodepaths.Storage(s.second.mountPoint))
	}
	for _, dir := range dirs {
		found, _ := filepath.Glob(filepath.Join(dir, pattern)) // the patterns are valid
		paths = append(paths, found...)
	}
	return paths
}

func (s *site) isOnShelf(path string) bool { return strings.HasPrefix(path, s.second.shelf+"/") }

func (s *site) inspect(v volumes.Volume) (volumedir.Volume, error) {
	return volumedir.At(s.machines[v.Node()].Paths.LocalStorage).Of(v.Path()).Inspect(v.Directory())
}

// checkMountPoint finds data that the next mount would hide.
func (s *site) checkMountPoint() violation {
	if entries, _ := os.ReadDir(s.second.mountPoint); s.second.isAway && len(entries) > 0 {
		return violation{"the bare mount point of a disk has got files", entries[0].Name()}
	}
	return violation{}
}

var moveToDisk = action{
	forms:     []string{"move CLAIM to the second disk", "move CLAIM to the second disk", "move CLAIM to the default directory of NODE"},
	isCommand: true,
	run: func(ctx context.Context, s *site, next step) effect {
		node, dir := withSecondDisk, s.second.mountPoint
		if next.variant == 2 {
			node, dir = next.node, volumedir.DefaultDir
		}
		s.report(s.MoveInto(ctx, next.claim, node, dir, s.show))
		return effect{isCommand: true}
	},
}

var restoreToDefault = action{
	forms:     []string{"kelp volume restore CLAIM --dir default", "kelp volume restore CLAIM --dir default --prefer newest"},
	isCommand: true,
	run: func(ctx context.Context, s *site, next step) effect {
		s.createNamespace(next.namespace())
		r := planning.RestoreRequest{Claim: next.claim, Dir: volumedir.DefaultDir}
		if next.variant == 1 {
			r.Prefer = copies.PreferNewest
		}
		s.report(s.Restore(ctx, r, s.show))
		return effect{isCommand: true, recovers: only(next.claim), takesNewest: next.variant == 1}
	},
}

var unmountDisk = action{forms: []string{"unmount the second disk"}, onlyData: true, run: func(_ context.Context, s *site, _ step) effect {
	s.mountSecondDisk(false)
	return effect{}
}}

var remountDisk = action{forms: []string{"mount the second disk"}, run: func(_ context.Context, s *site, _ step) effect {
	s.mountSecondDisk(true)
	return effect{}
}}

// addSecondDisk adds rounds in which volumes are in two directories, and one of these goes missing for a time.
func (g *generator) addSecondDisk() {
	for _, g.claim = range sequenceClaims[:2] {
		g.add(install).node = oneOf(g, withSecondDisk, withSecondDisk, "agent")
	}
	for range 3 {
		g.claim = sequenceClaims[g.IntN(3)/2]
		for range 2 + g.IntN(2) {
			g.add(write)
			g.add(backUp, backUp, moveToDisk, moveToDisk, moveToDisk)
		}
		g.add(write)
		g.add(unmountDisk, unmountDisk, deleteClaim, deleteNamespace)
		g.add(unmountDisk, expireAll, backUp, deleteClaim)
		for range 1 + g.IntN(3) {
			g.add(restoreVolume, restoreToDefault, undelete, restoreNamespace, restoreCluster, moveToDisk, expireAll, expireBackups)
		}
		g.add(remountDisk)
		g.add(undelete, restoreVolume, expireAll, install, write)
	}
	g.addRetention()
}
