package observe

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
)

// UnusedAfter is how long nothing must have used data before the doctor names it.
const UnusedAfter = 30 * 24 * time.Hour

// Kept is data that only a person may delete. It lacks what could not be listed in time: the checks of
// the API and of nodes report why.
type Kept struct {
	UnusedImages []string          // the imported ones that nothing has used for UnusedAfter
	Trash        []volumes.Deleted // all entries
	// Recreated has the former volumes of each claim that was created again without its data.
	Recreated [][]copies.Former
}

// WarnsOfFormerData reports whether Recreated has a claim.
func (k Kept) WarnsOfFormerData(claim string) bool {
	return slices.ContainsFunc(k.Recreated, func(formers []copies.Former) bool { return formers[0].Claim == claim })
}

func readKept(ctx context.Context, e Evidence, found *Evidence) {
	k := &found.Kept
	ctx, cancel := context.WithTimeout(ctx, imagesTimeout)
	defer cancel()
	cluster, err := volumes.Open(e.Config)
	if err != nil {
		return
	}
	defer cluster.Close()
	documents := state.Open(e.Config)
	defer documents.Close()
	var listing sync.WaitGroup
	listing.Go(func() { k.UnusedImages, _ = imagestore.Unused(ctx, documents, cluster.Kube, e.Now.Add(-UnusedAfter)) })
	judged, _ := retention.For(cluster).JudgeCopies(ctx, volumes.Search{OnlyTrash: true, Timeout: volumes.QuickTimeout})
	listing.Wait()
	k.Recreated = judged.Recreated()
	k.Trash = judged.Trash().Entries
}
