package leader

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// digests are those of the source of a move and of its copy.
type digests struct{ source, staged job.Sums }

// firstDifference returns the index of the first part that differs, or -1.
func (d digests) firstDifference() int {
	for i := range d.source {
		if d.source[i] != d.staged[i] {
			return i
		}
	}
	return -1
}

func (d digests) equal() bool { return d.firstDifference() < 0 }

func (m *mover) comparisonJob(at operation.Site, kind job.Kind, request *job.DigestRequest) job.Job {
	return job.Job{Kind: kind, Operation: m.op.ID, Targets: []job.Target{m.At(at)}, Digest: request}
}

// readBoth returns the digests of the files whose key has a prefix. Both nodes read at the same time.
func (m *mover) readBoth(ctx context.Context, prefix []byte) (digests, error) {
	var d digests
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() error { return m.readDigest(ctx, m.From(), job.DigestRequest{Prefix: prefix}, &d.source) })
	both.Go(func() error {
		return m.readDigest(ctx, m.To(), job.DigestRequest{Prefix: prefix, Staged: true}, &d.staged)
	})
	err := both.Wait()
	return d, err
}

func (m *mover) readDigest(ctx context.Context, at operation.Site, request job.DigestRequest, into *job.Sums) error {
	node := at.Node
	request.Shallow = m.Pair != "" // the streams of btrfs have checksums, and the outage must not grow with the data
	r, err := m.c.Jobs.Run(ctx, node, m.comparisonJob(at, job.Digest, &request), nil)
	if err != nil {
		return fmt.Errorf("compare the copy with its source on node %s: %w", node, err)
	}
	if r.Digest == nil {
		return job.Failf("node %s reported no digest of the volume", node)
	}
	*into = *r.Digest
	return nil
}

// describeDifference returns the failure for digests that differ. To find a path, it reads ever smaller
// parts of both directories.
func (m *mover) describeDifference(ctx context.Context, d digests) error {
	difference := fmt.Sprintf("the copy on node %s differs from its source on node %s", m.Target, m.Source)
	advice := "check that no other process writes to the volume"
	if m.Pair != "" {
		advice = "check that no other process writes to the volume; for a new standby copy, remove the claim's annotation " + standby.Annotation + " for a minute"
	}
	var prefix []byte
	for !d.equal() && len(prefix) < sha256.Size-1 {
		i := d.firstDifference()
		source, staged := d.source[i], d.staged[i]
		alone := source.Names <= 1 && staged.Names <= 1
		if alone {
			return job.Failf("%s at %s: %s", difference, job.Reason(cmp.Or(source.Path, staged.Path)), advice)
		}
		prefix = append(prefix, byte(i))
		smaller, err := m.readBoth(ctx, prefix)
		if err != nil {
			break // the difference is certain, also without a path
		}
		d = smaller
	}
	return job.Failf("%s: %s", difference, advice)
}
