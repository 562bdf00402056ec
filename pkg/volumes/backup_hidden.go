package volumes

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
)

// hiddenTimeout is how long a node may take to look at the mounts of its containers.
const hiddenTimeout = 10 * time.Second

// HiddenParts returns a sentence for each of some claims, or of all, whose backups lack what an image hides,
// and one for each of their nodes that has not responded.
func (c *Cluster) HiddenParts(ctx context.Context, claims ...string) (sentences []string, _ error) {
	all, err := c.Volumes(ctx)
	if err != nil {
		return nil, err
	}
	byNode := map[string][]Volume{}
	for _, v := range all {
		if len(claims) == 0 || slices.Contains(claims, v.Name()) {
			byNode[v.Node()] = append(byNode[v.Node()], v)
		}
	}
	answers := fanout.Ask(ctx, slices.Sorted(maps.Keys(byNode)), hiddenTimeout, func(ctx context.Context, node string) (job.Report, error) {
		return c.AskOnce(ctx, node, job.Job{Kind: job.FindHidden})
	})
	for _, a := range answers {
		if a.Err != nil {
			sentences = append(sentences, fmt.Sprintf("could not check whether an image hides data from the backups of node %s: %v; kelp volume list checks again", a.Machine, a.Err))
		}
		for _, v := range byNode[a.Machine] {
			if h, found := a.Value.Hidden[v.Directory()]; found {
				sentences = append(sentences, "the backup of "+v.Name()+" is not complete: "+h.Cause()+"; "+h.Remedy())
			}
		}
	}
	return sentences, nil
}
