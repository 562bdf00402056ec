package process

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// maxLogFile is the size in bytes from which the log of an OpenRC service is rotated.
const maxLogFile = 20 << 20

// rotateServiceLog limits the file to which OpenRC appends the output of kelp, until ctx ends. Hosts with
// OpenRC often have no logrotate.
func rotateServiceLog(ctx context.Context) {
	path, err := os.Readlink("/proc/self/fd/2")
	if info, statErr := os.Stderr.Stat(); err != nil || statErr != nil || !info.Mode().IsRegular() {
		return
	}
	loop := poll.Loop{Every: time.Minute, Warning: "failed to rotate log"}
	ctx = log.WithLogger(ctx, log.G(ctx).WithField("path", path))
	_ = loop.Run(ctx, func(context.Context) error { return rotate(path, maxLogFile) }) // no error is permanent
}

// rotate moves the content of a file to PATH.1 if it is larger than limit. The file stays, because other
// processes have it open. It is emptied also if the disk has no space for the copy.
func rotate(path string, limit int64) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || info.Size() <= limit {
		return err
	}
	older, err := os.OpenFile(path+".1", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, info.Mode().Perm())
	if err == nil {
		_, err = file.Seek(max(0, info.Size()-2*limit), io.SeekStart)
		_, copyErr := io.Copy(older, file)
		err = errors.Join(err, copyErr, older.Close())
	}
	return errors.Join(err, file.Truncate(0))
}
