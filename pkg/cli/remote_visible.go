package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/doctor"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/status"
)

// printVisible prints what the user's own permissions show, after a server has refused the command.
// Status and doctor still fail with that refusal, so that no script takes a part for the whole.
func (r remoteCall) printVisible(ctx context.Context, stdout, stderr io.Writer, refusal error) error {
	command, format := r.request.Command, given(r.cli, "output")
	if !slices.Contains([]string{"status", "doctor", "node list"}, command) {
		return refusal
	}
	visible, err := observe.CollectVisible(ctx, r.client.Config, r.client.Namespace)
	if err != nil {
		return err
	}
	partial := status.PartialOf(visible)
	switch {
	case visible.Lacks("nodes") && visible.Lacks("pods"):
	case command == "doctor":
		if err := doctor.ReadVisibleChanges(ctx, &visible); err != nil {
			fmt.Fprintln(stderr, "note: recent changes may be missing: "+err.Error())
		}
		report := doctor.DiagnoseVisible(visible)
		report.AddVisibleLogs(ctx, visible)
		err = cmp.Or(printAs(stdout, format, report, report.Print), problemsOf(report))
	case command == "status":
		err = printAs(stdout, format, partial, func(w io.Writer) error { return partial.Print(w, time.Now()) })
	case !visible.Lacks("nodes"):
		fmt.Fprintln(stderr, "note: "+partial.Cluster.Problem)
		return nodeListing.print(stdout, format, partial.Cluster.Nodes)
	}
	return cmp.Or(err, refusal)
}
