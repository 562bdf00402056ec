package unused

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// maxUnusedImages keeps a command short enough to read.
const maxUnusedImages = 20

// CheckUnused names the data that kelp may not delete, and that nothing has used for a month. It names
// unreadable entries of the trash at once, and the former data of claims that were created again.
func CheckUnused(e observe.Evidence) []issue.Issue {
	return slices.Concat(recreatedClaims(e), unusedImages(e.Kept.UnusedImages), unusedSnapshots(e), unusedTrash(e))
}

func unusedImages(names []string) []issue.Issue {
	if len(names) == 0 {
		return nil
	}
	first := names[:min(len(names), maxUnusedImages)]
	return []issue.Issue{issue.NewWarning(issue.SubjectImages, "imported images that nothing has used for a month: "+issue.FirstNames(names), "",
		suggest.Deleting("to delete them from all servers", suggest.Command(append([]string{"kelp", "image", "delete"}, first...)...)))}
}

// unusedSnapshots spares a snapshot unless a newer one is valid and complete.
func unusedSnapshots(e observe.Evidence) (list []issue.Issue) {
	for _, o := range e.Cluster.Snapshots {
		age := e.Now.Sub(o.Spec.Created)
		superseded := slices.ContainsFunc(e.Cluster.Snapshots, func(other apis.Snapshot) bool {
			return other.Status.State == apis.SnapshotGood && other.Status.Message == "" && other.Spec.Created.After(o.Spec.Created)
		})
		if o.Spec.Reason != store.BeforeUpgrade || age < observe.UnusedAfter || !superseded {
			continue
		}
		text := fmt.Sprintf("snapshot %s from before an upgrade is %d days old, and takes %s", o.Name, days(age), printable.Size(o.Status.Size))
		list = append(list, issue.NewWarning(issue.SubjectSnapshots, text, "",
			suggest.Deleting("to delete the file, which a return to the former version may need",
				suggest.On(o.Spec.Node, suggest.Command("kelp", "snapshot", "delete", filepath.Base(o.Spec.Location))))))
	}
	return list
}

func unusedTrash(e observe.Evidence) (list []issue.Issue) {
	for _, d := range e.Kept.Trash {
		if d.Fate.Why == volumedir.WhyUnreadable {
			list = append(list, unreadableEntry(d.Node, d.ID))
			continue
		}
		age := e.Now.Sub(d.Deleted)
		if d.Fate.Why != volumedir.WhyDiverged || age < observe.UnusedAfter {
			continue
		}
		text := fmt.Sprintf("former data of PersistentVolumeClaim %s has been in the trash of node %s for %d days", d.Claim, d.Node, days(age))
		list = append(list, issue.NewWarning(issue.SubjectVolumes, text, "kelp keeps it, because it may contain writes that no other copy has",
			suggest.Deleting("to delete it for good, with those writes", suggest.Command("kelp", "volume", "purge", "--id", d.ID))))
	}
	return list
}

func unreadableEntry(node, id string) issue.Issue {
	text := fmt.Sprintf("entry %s in the trash of node %s has no readable description", id, node)
	cause := "kelp keeps its data, which may be the only copy of a volume; to give it to a claim, pass that ID to kelp volume undelete"
	purge := suggest.Deleting("to delete it for good", suggest.Command("kelp", "volume", "purge", "--id", id))
	return issue.NewWarning(issue.SubjectVolumes, text, cause, purge)
}

func days(d time.Duration) int { return int(d.Hours() / 24) }
