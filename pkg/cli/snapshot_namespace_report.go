package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/namespace"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// maxLeft is how many earlier deletions a restore names.
const maxLeft = 3

var outcomes = []namespace.Outcome{namespace.Unchanged, namespace.Created, namespace.Replaced, namespace.Skipped, namespace.Conflict, namespace.Failed}

// printRestored lists the objects, those that need attention last, and then the closing lines. It returns an error if an
// object has failed.
func printRestored(w io.Writer, r namespace.Request, results []namespace.Result, closing ...string) error {
	var counts []string
	failed, subject, failure := false, "Namespace "+r.Namespace, "namespace "+r.Namespace+" cannot be restored completely"
	if r.Namespace == "" {
		subject, failure = "All namespaces", "not all objects were created"
	}
	for _, outcome := range outcomes {
		count := 0
		for _, result := range results {
			if result.Outcome != outcome {
				continue
			}
			count++
			line := strings.TrimSuffix(result.String()+": "+strings.Join(result.Notes, "; "), ": ")
			if r.Namespace == "" && result.Namespace != "" {
				line = result.Namespace + " " + line
			}
			fmt.Fprintf(w, "%-9s  %s\n", outcome, printable.Line(line))
		}
		if count > 0 {
			counts, failed = append(counts, fmt.Sprintf("%s: %d", outcome, count)), outcome == namespace.Failed
		}
	}
	fmt.Fprintf(w, "%s (%s)\n", subject, strings.Join(counts, ", "))
	for _, line := range closing {
		fmt.Fprintln(w, printable.Line(line))
	}
	switch {
	case r.DryRun:
		fmt.Fprintln(w, "This was a dry run: nothing was changed.")
	case !failed && r.Namespace != "":
		fmt.Fprintf(w, "Next, see the pods start: kelp kubectl -n %s get pods\n", r.Namespace)
	}
	if failed {
		return hint.New(failure, "fix what has failed, and run the command again")
	}
	return nil
}

// closingLines says of which time the objects and the data are. Named is set if the user has chosen the snapshot.
func closingLines(r namespace.Request, last namespace.Last, results []namespace.Result, named bool) []string {
	if named {
		return newerDataLines(r, last.State, results)
	}
	at := func(s namespace.Source) string { return s.Created.UTC().Format(time.RFC3339) }
	lines := []string{fmt.Sprintf("The objects are as they were at %s, from snapshot %s.", at(last.Source), last.Name)}
	for _, s := range last.Added {
		lines = append(lines, fmt.Sprintf("Some objects that belong to them were deleted earlier, and are from snapshot %s.", s.Name))
	}
	for _, d := range last.Left[:min(len(last.Left), maxLeft)] {
		var names []string
		for _, e := range d.Objects {
			names = append(names, e.String())
		}
		lines = append(lines, fmt.Sprintf("An earlier deletion at %s was not undone (%s). To get these objects, delete their successors, if any, and run: "+
			"kelp snapshot restore %s --namespace %s",
			at(d.Source), printable.Shorten(strings.Join(names, ", "), 120), d.Name, r.Namespace))
	}
	// The deletion of a conflicting object is a newer loss, so the next restore needs the name.
	for _, result := range results {
		advice := fmt.Sprintf("To replace an object with a conflict, delete it, and run: kelp snapshot restore %s --namespace %s",
			last.SnapshotOf(result.Entry), r.Namespace)
		if result.Outcome == namespace.Conflict && !slices.Contains(lines, advice) {
			lines = append(lines, advice)
		}
	}
	return lines
}

func newerDataLines(r namespace.Request, s namespace.State, results []namespace.Result) []string {
	var claims []string
	for _, result := range results {
		if result.OutlastsSnapshot {
			claims = append(claims, result.Name)
		}
	}
	newer := "These claims get data that is newer than the snapshot: " + strings.Join(claims, ", ") + "."
	switch {
	case len(claims) == 0:
		return nil
	case r.RollBack, r.Prefer == copies.PreferBackup:
		return []string{newer}
	case s.Set == "":
		return []string{newer, "The snapshot has no volumes. With --prefer backup, a missing volume gets its newest backup instead of its newest copy."}
	}
	return []string{newer, "With --prefer backup, a missing volume gets its backup in the snapshot. " +
		"To replace data that is already back, repeat the command with --roll-back-volumes."}
}
