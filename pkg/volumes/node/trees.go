package node

import (
	"cmp"
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
)

// SizeOf returns the bytes that a directory takes on its disk.
func SizeOf(ctx context.Context, dir string) (int64, error) {
	u, err := measure(ctx, dir)
	return u.bytes, err
}

// Compare returns an error unless two directories have the same names, contents, owners, modes, links and
// extended attributes, except for one path.
func Compare(ctx context.Context, original, clone, except string) error {
	var sums [2]*job.Sums
	reading, ctx := errgroup.WithContext(ctx)
	for i, dir := range []string{original, clone} {
		reading.Go(func() (err error) {
			sums[i], err = digestOf(ctx, dir, except, maxLinked)
			return err
		})
	}
	if err := reading.Wait(); err != nil {
		return err
	}
	for i, want := range sums[0] {
		if got := sums[1][i]; got != want {
			return fmt.Errorf("the copy differs from %s in %s", original, cmp.Or(want.Path, got.Path, "some files"))
		}
	}
	return nil
}
