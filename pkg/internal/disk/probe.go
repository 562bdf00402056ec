package disk

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/disk/diskcall"
)

const (
	// CheckFile is the name of the file that CheckWrite leaves in a directory. Overwriting a block
	// causes less wear than creating a file.
	CheckFile = ".kelp-disk-check"
	// WritePatience is the usual limit of a check that waits behind other writes.
	WritePatience = time.Minute
)

// CheckWrite writes a block to an existing directory, and syncs it. It returns a *HangError after the
// limit, or an error with the kernel's text.
func CheckWrite(ctx context.Context, dir string, limit time.Duration) error {
	return probe(ctx, Request{Dir: dir, Operation: "write to", Limit: limit}, diskcall.Write)
}

// CheckRead reads the block of CheckWrite from the device, and waits for write access. It causes no wear.
// It also fails on a file system that cannot bypass its cache.
func CheckRead(ctx context.Context, dir string, limit time.Duration) error {
	return probe(ctx, Request{Dir: dir, Operation: "read from", Limit: limit}, diskcall.Read)
}

// CheckAccess waits for write access to a directory, which a frozen file system withholds. It changes
// nothing, and lets a disk sleep.
func CheckAccess(ctx context.Context, dir string, limit time.Duration) error {
	return probe(ctx, Request{Dir: dir, Operation: "get access to", Limit: limit}, diskcall.Access)
}

// CheckSync is CheckAccess, and also syncs the directory. It suits one in which kelp may create no file.
func CheckSync(ctx context.Context, dir string, limit time.Duration) error {
	return probe(ctx, Request{Dir: dir, Operation: "sync", Limit: limit}, diskcall.Sync)
}

// AcceptsWrites is Responds for a caller that is about to write. It also finds a file system that still
// answers from memory while it is frozen, or while its device hangs. It wakes a sleeping disk.
func AcceptsWrites(ctx context.Context, dir string) error {
	if err := Responds(ctx, dir); err != nil {
		return err
	}
	err := probe(ctx, beforeWrite(dir), diskcall.WriteBriefly)
	if _, hanging := errors.AsType[*HangError](err); hanging {
		return err
	}
	return ctx.Err() // the caller's own write reports other errors
}

// StillHangs returns the *HangError of an earlier AcceptsWrites for as long as that is true. Otherwise it
// does not use the disk.
func StillHangs(ctx context.Context, dir string) error {
	if !beforeWrite(dir).hanging() {
		return nil
	}
	return AcceptsWrites(ctx, dir)
}

func beforeWrite(dir string) Request {
	return Request{Dir: dir, Operation: "prepare write to", Limit: WritePatience}
}

func probe(ctx context.Context, r Request, op diskcall.Operation) error {
	out, err := Ask(ctx, r, func() ([]byte, error) {
		return callInChild(ctx, op, filepath.Join(r.Dir, CheckFile))
	})
	if err == nil || len(out) == 0 {
		return err
	}
	return fmt.Errorf("%s %s: %s", r.Operation, r.Dir, out)
}

// callInChild runs an operation in a child, because a process cannot exit or restart while one of its
// threads waits for a block device. If the operation fails, the output is the kernel's text.
func callInChild(ctx context.Context, op diskcall.Operation, path string) ([]byte, error) {
	// The end of the child tells that the disk responds again, so ctx must not end it. The link leads to
	// the running binary, also after an upgrade has replaced its file.
	cmd := child.Command(context.WithoutCancel(ctx), "/proc/self/exe", string(op), path)
	cmd.Args[0] = diskcall.Name
	return cmd.Output()
}
