package restore

import (
	"path"
	"path/filepath"
	"strings"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

// setupDirectories has the directory that kelp snapshot setup wrote to the drop-in of each server in a snapshot.
type setupDirectories map[string]string

// add reads a file of a snapshot if it is such a drop-in.
func (d setupDirectories) add(f snapshotfile.File) {
	server, name, _ := strings.Cut(f.Name, "/")
	isDropIn := strings.HasPrefix(name, backup.HostDir+"/") && strings.HasSuffix(path.Dir(name), ".d")
	if isDropIn && path.Base(name) == backup.SetupFile {
		d[server], _ = backup.DirectoryIn(f.Content) // an invalid file names none
	}
}

// adoptDirectory does for a snapshot what an upgrade does for a cluster whose servers each have the directory.
func (p *settingsPlan) adoptDirectory(named setupDirectories) {
	old := &p.old.Snapshots
	if old.SharedDir == "" && !p.old.S3.Enabled() {
		old.SharedDir = backup.CommonDirectory(named)
	}
	if old.SharedDir != "" && filepath.Clean(old.Dir) == filepath.Clean(old.SharedDir) {
		old.Dir = ""
	}
}
