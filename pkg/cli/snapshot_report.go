package cli

import (
	"fmt"
	"io"

	"github.com/kelp-project/kelp/pkg/backup/restore"
)

// printRestoredCluster says what a restore of the cluster has done.
func printRestoredCluster(w io.Writer, r restore.Record) error {
	fmt.Fprintf(w, "restored %s. Start kelp now.", r.File)
	if len(r.Kept) > 0 {
		fmt.Fprint(w, " Backups of the old data:")
	}
	for _, path := range r.Kept {
		fmt.Fprint(w, "\n  "+path)
	}
	_, err := fmt.Fprint(w, "\n", r.Report)
	return err
}
