package btrfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const program = "btrfs"

// The errors of Check.
var (
	ErrOtherFileSystem = errors.New("is not on btrfs")
	ErrNoProgram       = errors.New("btrfs-progs is not installed")
)

// Check returns an error unless a directory can have subvolumes, or could if it were created.
func Check(dir string) error {
	var stat unix.Statfs_t
	err := unix.Statfs(dir, &stat)
	if errors.Is(err, fs.ErrNotExist) {
		err = unix.Statfs(filepath.Dir(dir), &stat)
	}
	if err != nil {
		return fmt.Errorf("inspect %s: %w", dir, err)
	}
	if stat.Type != unix.BTRFS_SUPER_MAGIC {
		return fmt.Errorf("%s %w", dir, ErrOtherFileSystem)
	}
	if _, err := exec.LookPath(program); err != nil {
		return ErrNoProgram
	}
	return nil
}

func run(ctx context.Context, args ...string) error {
	_, err := child.Output(ctx, program, args...)
	return err
}

// Create creates an empty subvolume at an absolute path.
func Create(ctx context.Context, path string) error { return run(ctx, "subvolume", "create", path) }

// Snapshot creates a read-only snapshot of a subvolume. It is on the disk when Snapshot returns.
func Snapshot(ctx context.Context, from, to string) error {
	return run(ctx, "subvolume", "snapshot", "-r", from, to)
}

// WritableSnapshot is Snapshot for one that pods can use.
func WritableSnapshot(ctx context.Context, from, to string) error {
	if _, err := Inspect(from); err != nil { // the program would follow a link
		return err
	}
	return run(ctx, "subvolume", "snapshot", from, to)
}

// Delete deletes a subvolume that contains no other. Its cost does not grow with the number of files, and
// its space returns later.
func Delete(ctx context.Context, path string) error {
	if _, err := Inspect(path); err != nil { // the program would follow a link
		return err
	}
	return run(ctx, "subvolume", "delete", path)
}

// Clone creates a subvolume with the files of a directory on the same file system. They share their blocks.
func Clone(ctx context.Context, dir, path string) error {
	if err := Create(ctx, path); err != nil {
		return err
	}
	if err := prepareClone(ctx, dir, path); err != nil {
		return fmt.Errorf("copy attributes of %s: %w", dir, err)
	}
	_, err := child.Output(ctx, "cp", "-a", "--reflink=auto", dir+"/.", path)
	return err
}

// Send writes a read-only snapshot to a stream: its difference from a parent, or all of it if that is "".
func Send(ctx context.Context, snapshot, parent string, stream *os.File) error {
	cmd := child.Command(ctx, program, "send")
	if parent != "" {
		cmd.Args = append(cmd.Args, "-p", parent)
	}
	cmd.Args = append(cmd.Args, snapshot)
	cmd.Stdout = stream
	return runStreaming(cmd)
}

// runStreaming runs a command whose input or output is set, and returns its last complaint as the error.
//
// Upstream (btrfs-progs 6.14): receive reports a clone whose source it cannot reach, leaves that data out,
// and exits with 0. So a reported error is a failure, too. Remove it when no supported version does that.
// TestStreamReachesNoOtherVolume fails without it on Debian 13.
func runStreaming(cmd *exec.Cmd) error {
	var stderr complaints
	cmd.Stderr = &stderr
	err := child.RunExpendable(cmd)
	if err == nil && stderr.hasError {
		err = errors.New("continued after an error")
	}
	if err != nil {
		lines := strings.Split(strings.TrimSpace(stderr.end), "\n")
		return fmt.Errorf("btrfs %s: %w: %s", cmd.Args[1], err, printable.Line(lines[len(lines)-1]))
	}
	return nil
}

// complaints keeps the end of the standard error of btrfs, and whether any line of it was an error.
type complaints struct {
	end      string
	hasError bool
}

// Write implements io.Writer.
func (c *complaints) Write(text []byte) (int, error) {
	const kept = 1000
	all := c.end + string(text)
	if strings.Contains("\n"+all, "\nERROR: ") {
		c.hasError = true
	}
	c.end = all[max(len(all)-kept, 0):]
	return len(text), nil
}
