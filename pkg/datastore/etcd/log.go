package etcd

import (
	"context"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"
	"go.uber.org/zap/zapcore"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/process/lastexit"
)

// logCore writes the log of etcd to the logger of a context, one level lower.
type logCore struct {
	ctx     context.Context
	dir     string // the data directory
	fields  []zapcore.Field
	removed *atomic.Bool // set when the log reports that this member was removed
}

// removedText is part of the message that etcd logs when this member was removed from the cluster.
const removedText = "permanently removed from the cluster"

// otherClusterText is part of a message that is logged 20 times a second while a member of a
// cluster from before a restore or reset connects. That server detects it and rejoins.
const otherClusterText = "cluster ID mismatch"

// lostEntriesText is part of the panic of a member that lacks entries that it has confirmed.
// Upstream (raft 3.7): commitTo has no error for it. Remove when it has one.
const lostEntriesText = "Was the raft log corrupted, truncated, or lost?"

func lostEntriesFile(dir string) string { return filepath.Join(dir, "lost-entries") }

// LostEntries reports whether the member in a directory has exited because the leader expects entries
// that it lacks. It cannot catch up, and has to join again.
func LostEntries(dir string) bool { return atomicfile.Exists(lostEntriesFile(dir)) }

var _ zapcore.Core = (*logCore)(nil)

// Enabled reports whether lines of the level are logged.
func (c *logCore) Enabled(level zapcore.Level) bool {
	return log.G(c.ctx).Logger.IsLevelEnabled(levelOf(level))
}

// With returns a core that adds the fields to each line.
func (c *logCore) With(fields []zapcore.Field) zapcore.Core {
	return &logCore{ctx: c.ctx, dir: c.dir, removed: c.removed, fields: append(c.fields[:len(c.fields):len(c.fields)], fields...)}
}

// Check adds this core to the entry if its level is enabled.
func (c *logCore) Check(entry zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if c.Enabled(entry.Level) {
		return checked.AddCore(entry, c)
	}
	return checked
}

// Write writes one line.
func (c *logCore) Write(entry zapcore.Entry, fields []zapcore.Field) error {
	encoder := zapcore.NewMapObjectEncoder()
	for _, f := range append(c.fields[:len(c.fields):len(c.fields)], fields...) {
		f.AddTo(encoder)
	}
	text, _ := encoder.Fields["error"].(string)
	if c.removed != nil && strings.Contains(text, removedText) {
		c.removed.Store(true)
	}
	level := levelOf(entry.Level)
	if c.ctx.Err() != nil && (strings.Contains(strings.ToLower(text), "closed") || strings.Contains(text, "server is stopping")) {
		level = logrus.DebugLevel // expected during shutdown
	}
	if strings.Contains(entry.Message, otherClusterText) {
		level = logrus.DebugLevel
	}
	log.G(c.ctx).WithFields(encoder.Fields).Log(level, entry.Message)
	if entry.Level >= zapcore.PanicLevel {
		problem := problemOf(strings.TrimSuffix(entry.Message+": "+text, ": "))
		if strings.Contains(entry.Message, lostEntriesText) && atomicfile.Write(lostEntriesFile(c.dir), []byte(entry.Message+"\n"), 0o600) == nil {
			problem.Code = health.ServerOutdated
			problem.Remedy = "this server has older data than it had confirmed, for example from a backup: start kelp again, and it rejoins the other servers"
		}
		// zap exits the process after this line.
		log.G(c.ctx).WithField("path", c.dir).WithField("reason", problem.Remedy).Error("etcd failed, exiting")
		if entry.Level == zapcore.PanicLevel {
			lastexit.ExplainPanic(entry.Message, problem)
		} else {
			lastexit.Record(problem)
		}
	}
	return nil
}

// Sync does nothing: lines are not buffered.
func (c *logCore) Sync() error { return nil }

func levelOf(level zapcore.Level) logrus.Level {
	switch {
	case level <= zapcore.DebugLevel:
		return logrus.TraceLevel
	case level == zapcore.InfoLevel:
		return logrus.DebugLevel
	case level == zapcore.WarnLevel:
		return logrus.WarnLevel
	}
	// Includes fatal: zap itself exits the process.
	return logrus.ErrorLevel
}
