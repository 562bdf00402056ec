package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
)

// dirMarker is the file that tells the snapshot directory from an empty mount point.
const dirMarker = ".kelp-snapshots"

// dirRecord is what a server remembers about its snapshot directory.
type dirRecord struct {
	Dir    Dir  `json:"dir"`
	Marked bool `json:"marked"`
}

func (owner Owner) dirRecord() (r dirRecord, file string) {
	file = filepath.Join(filepath.Dir(owner.Paths.Epoch), "snapshot-dir.json")
	_, _ = atomicfile.ReadJSON(file, &r) // a damaged record must not prevent snapshots
	return r, file
}

// AdoptDir records that the directory is the server's own, as opposed to that of a single command.
func (owner Owner) AdoptDir() error {
	r, file := owner.dirRecord()
	if r.Dir == owner.Dir || owner.FallsBack() {
		return nil
	}
	return cmp.Or(atomicfile.MkdirAll(filepath.Dir(file), 0o700), atomicfile.WriteJSON(file, dirRecord{Dir: owner.Dir}))
}

// MarkDir records that the server's own directory has snapshots.
func (owner Owner) MarkDir() error {
	r, file := owner.dirRecord()
	if r.Dir != owner.Dir || r.Marked || owner.FallsBack() {
		return nil
	}
	if err := atomicfile.Write(owner.Dir.Path(dirMarker), nil, 0o600); err != nil {
		return err
	}
	return atomicfile.WriteJSON(file, dirRecord{owner.Dir, true})
}

// CheckDir returns an error if the directory that had the snapshots is gone, or hangs.
func (owner Owner) CheckDir() error {
	if err := disk.Responds(context.Background(), string(owner.Dir)); err != nil {
		return err
	}
	if owner.Shares() {
		return owner.CheckMounted()
	}
	r, _ := owner.dirRecord()
	marker := owner.Dir.Path(dirMarker)
	if r.Dir != owner.Dir || !r.Marked || owner.FallsBack() || atomicfile.Exists(marker) {
		return nil
	}
	return hint.New(fmt.Sprintf("the snapshot directory %s is missing, or was replaced", owner.Dir),
		fmt.Sprintf("mount its disk; or to start over there, run: mkdir -p -m 700 %s; touch %s", owner.Dir, marker))
}

// readable reports whether the keys of a server open a snapshot, if that is intact.
func readable(p config.Paths, m snapshotfile.Metadata) bool {
	hash, err := pki.ClusterHash(p)
	return err == nil && hash == m.CAHash && 1 < m.Format && m.Format <= snapshotfile.Format
}

// due reports whether a period has passed, or the clock was set back by as much. 0 means never.
func due(last, now time.Time, period time.Duration) bool {
	return period > 0 && now.Sub(last).Abs() >= period
}

// checkFile reads a snapshot that should have a hash. For a wrong one, it returns ErrDamaged.
func checkFile(p config.Paths, file, sum string) error {
	s, err := backup.Keyring{Paths: p}.Open(file)
	switch {
	case errors.As(err, new(*fs.PathError)):
		return err
	case err != nil, s.SHA256 != sum:
		return imagestore.ErrDamaged
	}
	return nil
}

// Damaged is the Problem of a file in which ReadOldest has found damage.
const Damaged = "the file was damaged after it was saved"

// ReadOldest reads one of this server's snapshots whose check is due, and records the result.
func (owner Owner) ReadOldest(list []Entry, now time.Time) error {
	i := slices.IndexFunc(list, func(e Entry) bool {
		isDue := e.Problem == "" && e.Node == owner.Node && due(e.Verified, now, time.Duration(owner.Snapshots.CheckDataEvery))
		return isDue && readable(owner.Paths, e.Metadata)
	})
	if i < 0 {
		return nil
	}
	err := checkFile(owner.Paths, list[i].Location, list[i].SHA256)
	e := list[i].dir().entry(list[i].Name) // an upload may have changed it
	switch {
	case e.Problem != "":
		return nil
	case errors.Is(err, imagestore.ErrDamaged):
		e.Problem = Damaged
	case err != nil:
		return err
	default:
		e.Verified = now.UTC().Truncate(time.Second)
	}
	return e.save()
}
