package datastore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Swap replaces the live datastore by the one that Build made, and starts a new restore generation.
// This server becomes the first member of its cluster, even if it had joined others. Swap returns
// the paths where the old data is kept.
func Swap(cfg config.Config, kind config.DatastoreKind, last fencing.Epoch, reason string, now time.Time) (backups []string, err error) {
	return SwapTo(cfg, kind, last.Next(reason, cfg.Node.Name, now))
}

// SwapTo is like Swap, for a caller that must know the new restore generation before the swap.
func SwapTo(cfg config.Config, kind config.DatastoreKind, next fencing.Epoch) (backups []string, err error) {
	paths := cfg.Paths()
	live := paths.SQLite
	if kind == config.DatastoreEtcd {
		live = paths.Etcd
	}
	return replaceData(paths, next, next.Reason, next.At, live)
}

// Join prepares this server, which must be stopped, to get its data from the etcd members of other
// servers at the next start: those that package membership lists for the restore generation. Local
// data is moved to a backup directory, whose paths Join returns.
func Join(cfg config.Config, e fencing.Epoch, reason string, now time.Time) (backups []string, err error) {
	paths := cfg.Paths()
	if err := errors.Join(os.RemoveAll(stagingPath(paths.Etcd)), atomicfile.MkdirAll(stagingPath(paths.Etcd), 0o700)); err != nil {
		return nil, fmt.Errorf("create etcd directory: %w", err)
	}
	if err := markJoined(stagingPath(paths.Etcd)); err != nil {
		return nil, err
	}
	return replaceData(paths, e, reason, now, paths.Etcd)
}

// MarkJoined records that this server's etcd member joined an existing cluster: see Joined.
func MarkJoined(paths config.Paths) error { return markJoined(paths.Etcd) }

func markJoined(dir string) error {
	return errors.Join(atomicfile.MkdirAll(dir, 0o700), atomicfile.Write(joinedMarker(dir), []byte("This etcd member joined those of other servers.\n"), 0o600))
}

// replaceData moves the current data to backup directories and the one staged for path next in its
// place. If it is interrupted, FinishSwap completes it.
func replaceData(paths config.Paths, e fencing.Epoch, reason string, now time.Time, next string) (backups []string, err error) {
	if err := e.Write(stagingPath(paths.Epoch)); err != nil {
		return nil, err
	}
	if err := atomicfile.SyncFileSystem(filepath.Dir(paths.Swap)); err != nil { // etcd syncs its files, but not all directories
		return nil, err
	}
	s, backups := planRenames(paths, ".before-"+reason+"-"+now.UTC().Format("20060102T150405Z"), next)
	if err := atomicfile.WriteJSON(paths.Swap, s); err != nil { // from now on FinishSwap completes the renames
		return nil, err
	}
	return backups, FinishSwap(paths)
}

// planRenames lists the renames; the datastore comes last.
func planRenames(paths config.Paths, suffix string, next string) (s swap, backups []string) {
	for _, path := range []string{paths.SQLite, paths.Etcd, paths.Epoch} {
		if atomicfile.Exists(path) {
			s.Renames = append(s.Renames, rename{From: path, To: path + suffix})
			backups = append(backups, path+suffix)
		}
	}
	for _, path := range []string{paths.Epoch, next} {
		s.Renames = append(s.Renames, rename{From: stagingPath(path), To: path})
	}
	return s, backups
}

// swap is a list of renames that must be completed once started: without a datastore, a start would
// create an empty cluster.
type swap struct {
	Renames []rename `json:"renames"`
}

type rename struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// FinishSwap completes the renames of an interrupted Swap or Join, if any.
func FinishSwap(paths config.Paths) error {
	var s swap
	if found, err := atomicfile.ReadJSON(paths.Swap, &s); err != nil || !found {
		return err
	}
	for _, r := range s.Renames { // below, a path that cannot be read would count as renamed
		if _, err := os.Lstat(r.From); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("replace datastore: %w", err)
		}
	}
	// After the last rename only the file itself has to be removed.
	for _, r := range s.Renames {
		if !atomicfile.Exists(s.Renames[len(s.Renames)-1].From) {
			break
		}
		// A backup path starts with the name of the original, which was then replaced by the staged
		// one.
		if backup := strings.HasPrefix(r.To, r.From); !atomicfile.Exists(r.From) || backup && atomicfile.Exists(r.To) {
			continue // already done
		}
		if atomicfile.Exists(r.To) {
			return fmt.Errorf("replace datastore: cannot rename %s: %s already exists: move it to another directory", r.From, r.To)
		}
		if err := os.Rename(r.From, r.To); err != nil {
			return fmt.Errorf("replace datastore: %w", err)
		}
		for _, dir := range []string{filepath.Dir(r.From), filepath.Dir(r.To)} {
			if err := atomicfile.SyncDir(dir); err != nil {
				return err
			}
		}
	}
	if err := os.Remove(paths.Swap); err != nil {
		return fmt.Errorf("remove list of completed renames: %w", err)
	}
	return atomicfile.SyncDir(filepath.Dir(paths.Swap))
}
