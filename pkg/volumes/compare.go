package volumes

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"

	"golang.org/x/sync/errgroup"
)

// digests are those of the source of a move and of its copy.
type digests struct{ source, staged digest }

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

func (m *mover) comparisonJob(kind jobKind, request *digestRequest) job {
	return job{Kind: kind, Operation: m.op.ID, Targets: []target{{Directory: m.Directory, Path: m.SourcePath}}, Digest: request}
}

// readBoth returns the digests of the files whose key has a prefix. Both nodes read at the same time.
func (m *mover) readBoth(ctx context.Context, prefix []byte) (digests, error) {
	var d digests
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() error { return m.readDigest(ctx, m.Source, digestRequest{Prefix: prefix}, &d.source) })
	both.Go(func() error {
		return m.readDigest(ctx, m.Target, digestRequest{Prefix: prefix, Staged: true}, &d.staged)
	})
	err := both.Wait()
	return d, err
}

func (m *mover) readDigest(ctx context.Context, node string, request digestRequest, into *digest) error {
	r, err := m.c.Jobs.Run(ctx, node, m.comparisonJob(jobDigest, &request), nil)
	if err != nil {
		return fmt.Errorf("compare the copy with its source on node %s: %w", node, err)
	}
	if r.Digest == nil {
		return failf("node %s reported no digest of the volume", node)
	}
	*into = *r.Digest
	return nil
}

// describeDifference returns the failure for digests that differ. To find a path, it reads ever smaller
// parts of both directories.
func (m *mover) describeDifference(ctx context.Context, d digests) error {
	difference := fmt.Sprintf("the copy on node %s differs from its source on node %s", m.Target, m.Source)
	const advice = "check that no other process writes to the volume, and upgrade restic on both nodes"
	var prefix []byte
	for !d.equal() && len(prefix) < sha256.Size-1 {
		i := d.firstDifference()
		source, staged := d.source[i], d.staged[i]
		alone := source.Names <= 1 && staged.Names <= 1
		if alone {
			return failf("%s at %s: %s", difference, reason(cmp.Or(source.Path, staged.Path)), advice)
		}
		prefix = append(prefix, byte(i))
		smaller, err := m.readBoth(ctx, prefix)
		if err != nil {
			break // the difference is certain, also without a path
		}
		d = smaller
	}
	return failf("%s: %s", difference, advice)
}
