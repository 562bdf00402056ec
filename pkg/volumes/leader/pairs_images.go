package leader

import (
	"context"
	"errors"
	"fmt"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/internal/prefetch"
	"github.com/kelp-project/kelp/pkg/volumes/internal/scheduling"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// maxImageFault limits what a node says about an image, in bytes.
const maxImageFault = 600

// imageNeeds returns which pods must be able to start on the standbys of a claim, also while one takes over.
func (c *pairedClaim) imageNeeds(objects *scheduling.Cluster) (needs []prefetch.Need) {
	for _, r := range c.Records {
		isTakingOver := r.State == standby.Promoted && c.Busy
		counts := r.State.Live() || isTakingOver
		node := objects.Nodes[r.Standby]
		if counts && node != nil {
			needs = append(needs, prefetch.Need{Claim: c.Claim, Node: node, Pods: objects.PodsAfterFailover(c.Claim)})
		}
	}
	return needs
}

// keepImages reports the claims whose images are not on their standbys.
func (p *pairs) keepImages(ctx context.Context, seen observation) error {
	if p.images == nil || seen.unread != nil { // the holders of an unread claim must stay
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, actionTimeout)
	defer cancel()
	faults, err := p.images.Sync(ctx, seen.imageNeeds)
	if err != nil {
		return err
	}
	var problems []error
	lacking := map[string]bool{}
	for i, need := range seen.imageNeeds {
		if faults[i] == "" {
			continue
		}
		fault := printable.Line(printable.Shorten(faults[i], maxImageFault))
		cause := fmt.Sprintf("the images for claim %s are not ready on its standby %s: %s", need.Claim, need.Node.Name, fault)
		problems = append(problems, health.Problem{Code: health.StandbyImages, Object: need.Claim, Cause: cause})
		lacking[need.Claim] = true
		if !p.lackingImages[need.Claim] {
			p.event(ctx, need.Claim, true, "StandbyImages", cause)
		}
	}
	p.lackingImages = lacking
	health.Report(ctx, health.StandbyImages, errors.Join(problems...))
	return nil
}
