package leader

import (
	"context"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
)

// roomTimeout limits the wait for a server that makes room. Its sweeper finishes an interrupted deletion.
const roomTimeout = 10 * time.Second

// makeRoom asks the servers that lack only the space for a copy of a claim to delete superseded entries of their
// trash. It reports whether the copy fits on one of them now. It asks each server at most once in retryAfter.
func (p *pairs) makeRoom(ctx context.Context, c *pairedClaim, avoid string) bool {
	for _, server := range c.LackingRoom(avoid) {
		if time.Since(p.askedForRoom[server]) < retryAfter {
			continue
		}
		p.measure(ctx, c)
		p.askedForRoom[server] = time.Now()
		limited, cancel := context.WithTimeout(ctx, roomTimeout)
		_, err := p.hastyJobs().Run(limited, server, job.Job{Kind: job.MakeStandbyRoom, Room: job.Room{Bytes: c.Bytes}}, nil)
		cancel()
		if err == nil {
			return true
		}
		// The problem of the claim reports the lack of space.
		log.G(ctx).WithError(err).WithField("name", c.Claim).WithField("node", server).Debug("failed to make room for standby copy")
	}
	return false
}
