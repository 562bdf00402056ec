package restic

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// noLock saves the pause with which restic confirms a lock. kelp runs one job per repository anyway.
const noLock = "--no-lock"

var validID = regexp.MustCompile(`^[0-9a-f]{8,64}$`)

// ValidID reports whether text is the ID of a snapshot, or its short form.
func ValidID(text string) bool { return validID.MatchString(text) }

// Snapshot is the result of a backup.
type Snapshot struct {
	ID    string
	Bytes int64 // the size of the files
}

// Backup saves a directory under its own name, with its owner and mode. Files that are deleted
// meanwhile are left out. It returns an error if it cannot read any other file.
func (r Repository) Backup(ctx context.Context, dir string, tags ...string) (Snapshot, error) {
	var flags []string
	if r.ReadAll {
		flags = append(flags, "--force")
	}
	for _, tag := range tags {
		flags = append(flags, "--tag="+tag)
	}
	return r.backup(ctx, dir, flags...)
}

func (r Repository) backup(ctx context.Context, dir string, flags ...string) (Snapshot, error) {
	// With a constant host, the previous snapshot is the parent also after a move to another node.
	// Its mount hides other mounts. --one-file-system would also skip the subvolumes of btrfs, and all
	// files on some overlay file systems.
	args := append([]string{"backup", "--json", "--host=kelp"}, flags...)
	out, err := r.run(ctx, command{args: append(args, "--", filepath.Base(dir)), dir: filepath.Dir(dir), confined: dir, readOnly: true})
	switch {
	case errors.Is(err, errIncomplete) && out.unreadable != "":
		return Snapshot{}, fmt.Errorf("restic backup: %w: %s", err, out.unreadable)
	case err != nil && !errors.Is(err, errIncomplete):
		return Snapshot{}, err
	case !ValidID(out.summary.SnapshotID):
		return Snapshot{}, errors.New("restic backup reported no snapshot")
	}
	return Snapshot{ID: out.summary.SnapshotID, Bytes: out.summary.Processed}, nil
}

// RestoreOptions are the options of Restore.
type RestoreOptions struct {
	// Sparse makes holes of zeros.
	Sparse bool
	// Verify reads the files again, and compares their content with the snapshot.
	Verify bool
}

// selinuxLabel is the extended attribute that SELinux gives each new file, and refuses to remove.
const selinuxLabel = "security.selinux"

// Restore writes the directory of a snapshot into target, which must exist. It may contain directories,
// and regular files with one link. Those that the snapshot lacks are deleted.
func (r Repository) Restore(ctx context.Context, id, target string, o RestoreOptions) error {
	args := []string{"restore", "--json", noLock, "--target=" + target, "--delete", "--exclude-xattr=" + selinuxLabel}
	if o.Sparse {
		args = append(args, "--sparse")
	}
	if o.Verify {
		args = append(args, "--verify")
	}
	_, err := r.run(ctx, command{args: append(args, "--", id), confined: target})
	return err
}

// snapshots returns the full IDs of all snapshots, or an error if one of those in want is missing.
func (r Repository) snapshots(ctx context.Context, want []string) ([]string, error) {
	out, err := r.run(ctx, command{args: []string{"list", "snapshots", noLock}})
	if err != nil {
		return nil, err
	}
	for _, id := range want {
		if len(Except(out.ids, []string{id})) == len(out.ids) {
			return nil, fmt.Errorf("restic snapshot %s is missing", id)
		}
	}
	return out.ids, nil
}

// Except returns the full IDs that are none of the others, which may be short.
func Except(ids, others []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		return slices.ContainsFunc(others, func(other string) bool { return strings.HasPrefix(id, other) })
	})
}

// Prune deletes all snapshots but those in keep, and the data that no snapshot needs. If one in keep is
// missing, it deletes nothing, because the others may be all that is left. Those in spare stay if they
// exist.
func (r Repository) Prune(ctx context.Context, keep []string, spare ...string) error {
	ids, err := r.snapshots(ctx, keep)
	if err != nil {
		return err
	}
	args := []string{"prune"}
	if others := Except(ids, slices.Concat(keep, spare)); len(others) > 0 {
		args = append([]string{"forget", "--prune"}, others...)
	}
	_, err = r.run(ctx, command{args: args})
	return err
}

// Check returns an error if one of the snapshots in want is missing, or if the structure of the
// repository or a subset of its data is damaged. The subset is like "10%" or "2/30", or "" for none.
func (r Repository) Check(ctx context.Context, want []string, subset string) error {
	r.CacheDir = "" // it would hide damage
	if _, err := r.snapshots(ctx, want); err != nil {
		return err
	}
	args := []string{"check", noLock}
	if subset != "" {
		args = append(args, "--read-data-subset="+subset)
	}
	_, err := r.run(ctx, command{args: args})
	return err
}
