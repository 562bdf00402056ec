package status

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Trash summarizes the trash of volumes on all nodes.
type Trash struct {
	Entries int `json:"entries"`
	// Deleted are the deleted claims whose data it contains, the last deleted first.
	Deleted []string `json:"deletedClaims,omitempty"`
	// Next is the claim of the entry that expires first, at NextExpires. Both are zero if no entry expires.
	Next        string    `json:"next,omitempty"`
	NextExpires time.Time `json:"nextExpires,omitzero"`
	// Unlisted counts the nodes that have not listed their trash.
	Unlisted int `json:"unlistedNodes,omitempty"`
}

// getTrash ignores errors, because other lines report the API and the datastore.
func getTrash(ctx context.Context, cfg config.Config) Trash {
	cluster, err := volumes.Open(cfg)
	if err != nil {
		return Trash{}
	}
	defer cluster.Close()
	judged, _ := retention.For(cluster).JudgeCopies(ctx, volumes.Search{OnlyTrash: true, Timeout: timeout / 3})
	return countTrash(judged.Trash())
}

func countTrash(trash retention.Trash) Trash {
	t := Trash{Entries: len(trash.Entries), Unlisted: len(trash.Unknown)}
	for _, d := range slices.Backward(trash.Entries) {
		if d.Reason == volumedir.ClaimDeleted && !d.IsEmpty() && !slices.Contains(t.Deleted, d.Claim) {
			t.Deleted = append(t.Deleted, d.Claim)
		}
		if d.Fate.Ends() && (t.NextExpires.IsZero() || !d.Expires.After(t.NextExpires)) {
			t.Next = d.Claim
			t.NextExpires = d.Expires
		}
	}
	return t
}

// line describes a trash that has entries.
func (t Trash) line(now time.Time) string {
	text := fmt.Sprintf("%d entries", t.Entries)
	if t.Entries == 1 {
		text = "1 entry"
	}
	if len(t.Deleted) > 0 {
		text += ", with deleted data of " + strings.Join(t.Deleted[:min(len(t.Deleted), maxNamed)], ", ")
	}
	if more := len(t.Deleted) - maxNamed; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	if t.NextExpires.IsZero() {
		text += "; nothing expires"
	} else {
		text += fmt.Sprintf("; %s expires in %s", t.Next, duration.HumanDuration(max(t.NextExpires.Sub(now), 0)))
	}
	if t.Unlisted > 0 {
		text += "; not all nodes have answered"
	}
	return printable.Line(text + ": see kelp volume list --deleted")
}
