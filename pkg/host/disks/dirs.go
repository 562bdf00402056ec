package disks

import (
	"path/filepath"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/nodepaths"
)

// Role says how kelp uses a directory. A disk has the highest role of its directories.
type Role int

// The roles.
const (
	Support   Role = iota // for logs, sockets and settings; only its space is watched
	Scratch               // for temporary files; checks of its disk write here
	Static                // a static volume or a node path; checks create no file there
	Backups               // its disk may sleep
	Data                  // its disk is checked with writes
	Datastore             // like Data, and its disk is never idle
)

// Dir is a directory that kelp or one of its programs writes to.
type Dir struct {
	Path string
	Role Role
	Kind Kind // of its content, except for other Dirs below it
}

// Dirs returns the directories of a machine. Some do not exist in each role. The first one on a file
// system gives that its name.
func Dirs(cfg config.Config) []Dir {
	p := cfg.Paths()
	list := []Dir{
		{p.DataDir, Data, KelpFiles},
		{p.Etcd, Datastore, DatastoreFiles},
		{p.SQLite, Datastore, DatastoreFiles},
		{p.LocalStorage, Data, Volumes},
		{p.ContainerdRoot, Data, Images},
		{p.KubeletRoot, Data, PodFiles},
		{p.ImageStore, Data, ImportedImages},
		{cfg.SnapshotDir(), Backups, Snapshots},
		{"/var/log/pods", Support, Logs},
		{"/var/log/kelp", Support, Logs},
		{p.RunDir, Support, KelpFiles},
		{filepath.Dir(p.Identity), Support, KelpFiles},
		{p.Temp, Scratch, KelpFiles},
		{p.VolumeCache, Support, KelpFiles},
	}
	for _, storage := range nodepaths.AllStorage(p.LocalStorage)[1:] {
		list = append(list, Dir{storage, Static, Volumes})
	}
	return list
}

// contents returns Dirs, and the directories below them that have another kind of content.
func contents(cfg config.Config) []Dir {
	p := cfg.Paths()
	list := Dirs(cfg)
	for _, storage := range nodepaths.AllStorage(p.LocalStorage) {
		list = append(list, Dir{Path: filepath.Join(storage, ".trash"), Kind: Trash})
	}
	return append(list,
		Dir{Path: filepath.Join(p.LocalStorage, ".standby"), Kind: StandbyCopies},
		Dir{Path: p.Images, Kind: ImportedImages},
		Dir{Path: p.Snapshots, Kind: Snapshots},
		// It has the directories that images declare with VOLUME.
		Dir{Path: filepath.Join(p.ContainerdRoot, "io.containerd.grpc.v1.cri", "containers"), Kind: ContainerFiles})
}

func isBelow(path, dir string) bool { return strings.HasPrefix(path, dir+"/") }
