package recorder

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/sample"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/backup/deletions"
)

// dateDeletions gives the deletions of claims their real times. A sample only shows that a claim is gone, so a restore
// within the same minute would come before the deletion.
func (t *term) dateDeletions(ctx context.Context, events []period.Event, in sample.Input) {
	saved := sync.OnceValue(func() []deletions.Entry {
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		list, _, _ := deletions.NewClient(t.Config()).List(ctx, "") // without it, a deletion has the latest possible time
		return list
	})
	for i, e := range events {
		if e.Type == period.EventData && e.Kind == period.KindClaim && e.Time.Equal(in.Now) {
			events[i].Time = timeOfDeletion(e.Name, saved(), in)
		}
	}
}

// timeOfDeletion takes the time from the snapshot that was saved when the deletion began. A claim with the same name
// was created after that.
func timeOfDeletion(claim string, saved []deletions.Entry, in sample.Input) time.Time {
	namespace, name, _ := strings.Cut(claim, "/")
	latest := in.Now
	if again := in.Graph().Node(objects.Name{Kind: references.Claim, Namespace: namespace, Name: name}); again != nil {
		latest = again.GetCreationTimestamp().Add(-time.Second)
	}
	for _, entry := range slices.Backward(saved) {
		hasClaim := entry.Namespace == namespace && slices.ContainsFunc(entry.Claims, func(c deletions.Claim) bool { return c.Name == name })
		if hasClaim && entry.Created.Before(latest) && entry.Ended.After(in.From.Time()) {
			return entry.Created
		}
	}
	if latest.Before(in.From.Time()) { // a restore of the cluster has brought back an older claim
		return in.Now
	}
	return latest
}
