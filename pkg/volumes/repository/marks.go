package repository

import (
	"context"
	"regexp"
	"slices"
	"strings"
)

// marksDir has a file for each mark that a cluster has set without writing the repository's catalog. Files
// are only added, because the original of a restored cluster, or another copy, can use the repository too.
const marksDir = "kelp-marks"

// The endings of a Mark.
const (
	markBeforeLoss = ".before-loss"
	markDiverged   = ".diverged"
	markUndated    = ".undated"
)

// A Mark is the ID of a backup, followed by a reason why that does not expire.
type Mark string

var validMark = regexp.MustCompile(`^[0-9a-f]+\.[a-z-]+$`)

// MarksOf returns the marks of backups.
func MarksOf(backups ...Backup) (marks []Mark) {
	for _, b := range backups {
		if b.BeforeLoss {
			marks = append(marks, Mark(b.ID+markBeforeLoss))
		}
		if b.Undated {
			marks = append(marks, Mark(b.ID+markUndated))
		} else if b.Diverged {
			marks = append(marks, Mark(b.ID+markDiverged))
		}
	}
	return marks
}

// WithMarks returns the backup with those of the marks that are about it, besides its own, unless it
// knows that they have ended.
func (b Backup) WithMarks(marks []Mark) Backup {
	has := func(ending string) bool { return slices.Contains(marks, Mark(b.ID+ending)) }
	if !b.BeforeLoss && !b.LossEnded {
		b.BeforeLoss = has(markBeforeLoss)
	}
	if !b.Diverged && !b.DivergenceEnded {
		b.Undated = has(markUndated)
		b.Diverged = b.Undated || has(markDiverged)
	}
	return b
}

// MarkedLike returns the backup with the marks of another record of it, in the place of its own.
func (b Backup) MarkedLike(other Backup) Backup {
	b.BeforeLoss = other.BeforeLoss
	b.LossEnded = other.LossEnded
	b.Diverged = other.Diverged
	b.Undated = other.Undated
	b.DivergenceEnded = other.DivergenceEnded
	return b
}

// ReadMarks returns what AddMarks has stored in a repository.
func ReadMarks(ctx context.Context, files Store) (marks []Mark, _ error) {
	err := files.List(ctx, marksDir, func(name string, _ int64) error {
		marks = append(marks, Mark(strings.TrimPrefix(name, marksDir+"/")))
		return nil
	})
	return marks, err
}

// AddMarks stores marks in a repository, which must exist.
func AddMarks(ctx context.Context, files Store, marks []Mark) error {
	stored, err := ReadMarks(ctx, files)
	if err != nil {
		return err
	}
	for _, m := range marks {
		if slices.Contains(stored, m) || !validMark.MatchString(string(m)) { // a node has reported the ID
			continue
		}
		content := strings.NewReader(string(m) + "\n")
		if err := files.Put(ctx, marksDir+"/"+string(m), content, content.Size()); err != nil {
			return err
		}
	}
	return nil
}
