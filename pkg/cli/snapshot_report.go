package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/kelp-project/kelp/pkg/backup/restore"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// printRestoredCluster says what a restore of the cluster has done, and ends with the next command.
func printRestoredCluster(w io.Writer, r restore.Record) error {
	var b strings.Builder
	fmt.Fprintf(&b, "Restored the cluster from %s.\n", r.File)
	switch {
	case r.Report.WayBack != "":
		fmt.Fprintf(&b, "To undo that: kelp snapshot restore %s\n", r.Report.WayBack)
	case len(r.Kept) > 0:
		fmt.Fprintf(&b, "The old datastore is in %s.\n", strings.Join(r.Kept, " and "))
	}
	if line := r.Revoked.String(); line != "" {
		fmt.Fprintln(&b, line)
	}
	b.WriteString(r.Report.String())
	b.WriteString("Next: systemctl start kelp\n")
	_, err := io.WriteString(w, printable.Text(b.String()))
	return err
}
