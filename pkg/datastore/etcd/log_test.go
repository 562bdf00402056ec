package etcd

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// The last log line must advise to free disk space if the disk is full, and not to move the data
// away.
func TestFatalErrorsIncludeAdvice(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		message string
		err     error
		want    string
	}{
		"the database":     {"failed to commit tx", os.NewSyscallError("write", syscall.ENOSPC), "free space"},
		"a quota":          {"failed to commit tx", os.NewSyscallError("write", syscall.EDQUOT), "free space"},
		"the log":          {"failed to save Raft hard state and entries", fmt.Errorf("write 1.wal: %w", syscall.ENOSPC), "free space"},
		"damage":           {"failed to read WAL, cannot be repaired", errors.New("wal: crc mismatch"), "move this directory away"},
		"a read-only disk": {"failed to commit tx", os.NewSyscallError("write", syscall.EROFS), "mount it writable"},
		"a failing disk":   {"failed to commit tx", os.NewSyscallError("fdatasync", syscall.EIO), "replace the disk"},
	} {
		var output bytes.Buffer
		logger := logrus.New()
		logger.SetOutput(&output)
		core := &logCore{ctx: log.WithLogger(t.Context(), logger.WithField("test", name)), dir: "/where/it/is"}
		if err := core.Write(zapcore.Entry{Level: zapcore.FatalLevel, Message: c.message}, []zapcore.Field{zap.Error(c.err)}); err != nil {
			t.Fatal(err)
		}
		at := startError(t.TempDir(), c.err)
		if damaged := "move this directory away"; !strings.Contains(output.String(), c.want) || c.want != damaged && strings.Contains(output.String(), damaged) {
			t.Errorf("%s: logged %s", name, output.String())
		}
		if strings.Contains(at.Error(), "move this directory away") {
			t.Errorf("%s: error of a member without data: %v", name, at)
		}
	}
}

// The message is that of commitTo in raft's log.go.
func TestPanicAboutLostEntriesIsRecorded(t *testing.T) {
	t.Parallel()
	core := &logCore{ctx: t.Context(), dir: t.TempDir()}
	for _, c := range []struct {
		message string
		want    bool
	}{
		{"failed to open WAL", false},
		{"tocommit(6483) is out of range [lastIndex(6400)]. Was the raft log corrupted, truncated, or lost?", true},
	} {
		if err := core.Write(zapcore.Entry{Level: zapcore.PanicLevel, Message: c.message}, nil); err != nil || LostEntries(core.dir) != c.want {
			t.Errorf("%s: recorded %t, %v", c.message, !c.want, err)
		}
	}
}
