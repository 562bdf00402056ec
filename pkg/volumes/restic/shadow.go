package restic

import (
	"context"
	"errors"
	"strings"
)

// BackupOnto is Backup, but takes the content of files with the same path, size and mtime from the
// snapshot base. It returns the errors of check, which gets the path in dir of each file whose content
// is new. Then the snapshot exists nevertheless.
func (r Repository) BackupOnto(ctx context.Context, base, dir, tag string, check func(path string) error) (Snapshot, error) {
	snapshot, err := r.backup(ctx, dir, "--tag="+tag, "--parent="+base, "--ignore-inode", "--ignore-ctime")
	if err != nil {
		return snapshot, err
	}
	var refusal error
	complete := false
	_, err = r.run(ctx, command{args: []string{"diff", "--json", noLock, base, snapshot.ID}, each: func(m message) {
		complete = complete || m.Type == "statistics"
		isNewFile := strings.ContainsAny(m.Modifier, "+MT") && !strings.HasSuffix(m.Path, "/")
		if isNewFile && refusal == nil {
			_, path, _ := strings.Cut(strings.TrimPrefix(m.Path, "/"), "/")
			refusal = check(path)
		}
	}})
	if err == nil && !complete {
		err = errors.New("restic diff reported no result")
	}
	return snapshot, errors.Join(err, refusal)
}
