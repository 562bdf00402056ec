package cli

import (
	"fmt"
	"io/fs"
	"testing"
)

func TestSudoIsAdvisedOnlyForFilesOfKelp(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]bool{
		nil:                                  false,
		fmt.Errorf("reload: %w", errNotRoot): true,
		&fs.PathError{Path: "cluster.json", Err: fs.ErrPermission}: true,
		&fs.PathError{Path: "cluster.json", Err: fs.ErrNotExist}:   false,
		&fs.PathError{Path: "mine.yaml", Err: fs.ErrPermission}:    false,
	} {
		if got := needsRoot(err, []string{"server", "--config=mine.yaml"}); got != want {
			t.Errorf("%v: got %t", err, got)
		}
	}
}
