package volumes

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
)

// HiddenParts returns a sentence for each of some claims, or of all, whose backups lack what an image hides.
// Nodes that do not respond are left out: their backups have failed.
func (c *Cluster) HiddenParts(ctx context.Context, claims ...string) ([]string, error) {
	all, err := c.Volumes(ctx)
	byNode := map[string][]int{}
	for i, v := range all {
		if len(claims) == 0 || slices.Contains(claims, v.Name()) {
			byNode[v.Node()] = append(byNode[v.Node()], i)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, askNotReadyTimeout)
	defer cancel()
	sentences := make([]string, len(all))
	var asking errgroup.Group
	asking.SetLimit(32)
	for node, indexes := range byNode {
		asking.Go(func() error {
			r, _ := c.askOnce(ctx, node, job.Job{Kind: job.FindHidden})
			for _, i := range indexes {
				if h, found := r.Hidden[all[i].Directory()]; found {
					sentences[i] = "the backup of " + all[i].Name() + " is not complete: " + h.Cause() + "; " + h.Remedy()
				}
			}
			return nil
		})
	}
	_ = asking.Wait() // none fails
	return slices.DeleteFunc(sentences, func(s string) bool { return s == "" }), err
}
