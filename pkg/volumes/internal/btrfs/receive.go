package btrfs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/internal/confined"
)

// ErrRejected reports a stream that does not lead to a snapshot, and would not do so at another attempt.
var ErrRejected = errors.New("the stream was rejected")

// Receive creates the snapshot of a stream that is not trusted. The inbox must be a subvolume, and has the
// parent of an incremental stream. The stream can do anything with the names in it, and nothing outside:
//
//   - The child has the inbox as its root, so no path or link leads out.
//   - The inbox is a mount of its own. Otherwise the child would open the top of the file system before it
//     changes its root, and accept any subvolume as a parent or as the source of a clone.
//   - That mount has no devices, programs or links that work.
func Receive(ctx context.Context, inbox string, stream io.Reader) error {
	if _, err := Inspect(inbox); err != nil {
		return err
	}
	space, err := disk.Measure(inbox)
	if err != nil {
		return err
	}
	input, feed, err := os.Pipe()
	if err != nil {
		return err
	}
	var receiving errgroup.Group
	receiving.Go(func() error {
		defer input.Close()
		return confined.OnOwnThread(func() error { return receiveConfined(ctx, inbox, input) })
	})
	unfed := copyCommands(feed, stream, func() error { return CheckRoom(inbox, ReceiveRoom(space)) })
	_ = feed.Close() // the child reports what it has missed
	failure := receiving.Wait()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case unfed != nil && !errors.Is(unfed, unix.EPIPE):
		return unfed
	case failure == nil:
		return unfed
	case health.DiskFault(failure.Error()) == health.DiskFull:
		return fmt.Errorf("%w (%w)", failure, unix.ENOSPC)
	}
	return fmt.Errorf("%w: %w", ErrRejected, failure)
}

func receiveConfined(ctx context.Context, inbox string, input *os.File) error {
	if err := confined.Restrict(inbox, false); err != nil {
		return err
	}
	cmd := child.Command(ctx, program, "receive", "--chroot", "-e", inbox)
	cmd.Env = []string{"LC_ALL=C"} // kelp's own environment can have secrets
	cmd.Stdin = input
	return runStreaming(cmd)
}
