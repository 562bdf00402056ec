package containerd

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"
)

// quiet returns a context whose logger drops info messages and harmless warnings, except when
// debugging.
func quiet(ctx context.Context) context.Context {
	entry := log.G(ctx)
	logger := &logrus.Logger{
		Out: entry.Logger.Out, Hooks: entry.Logger.Hooks, Formatter: noiseFilter{entry.Logger.Formatter},
		Level: quietLevel(entry.Logger), ExitFunc: entry.Logger.ExitFunc,
	}
	return log.WithLogger(ctx, logger.WithFields(entry.Data))
}

// discardLogs returns a context whose logger discards everything.
func discardLogs(ctx context.Context) context.Context {
	return log.WithLogger(ctx, logrus.NewEntry(&logrus.Logger{Out: io.Discard, Formatter: &logrus.TextFormatter{}, Level: logrus.PanicLevel}))
}

// quietLevel returns the level of containerd's logger: at least warn, except when debugging.
func quietLevel(than *logrus.Logger) logrus.Level {
	if level := than.GetLevel(); level >= logrus.DebugLevel {
		return level
	}
	return min(than.GetLevel(), logrus.WarnLevel)
}

// UpdateLogLevel sets the log level of containerd after the level of ctx's logger has changed.
func (c *Containerd) UpdateLogLevel(ctx context.Context) {
	log.L.Logger.SetLevel(quietLevel(logrus.StandardLogger()))
	if inner := c.logger.Load(); inner != nil {
		inner.SetLevel(quietLevel(log.G(ctx).Logger))
	}
}

// noise contains the beginning and the end of harmless warnings that each start would log.
var noise = []struct{ start, end string }{
	// Most file systems do not support it, and kelp does not use it.
	{"failed check for fsverity support", ""},
	// Packaged images are unpacked in the background, or when a pod needs one.
	{"The image ", " is not unpacked."},
	// There is no CNI configuration before the node's first pod CIDR.
	{"failed to load cni during init", ""},
}

// withEnvironment has the beginnings of debug messages with the variables of a container, and so its Secrets.
var withEnvironment = []string{"Container config ", "Loaded container "}

// noiseFilter is a formatter that drops those, and the warnings in noise.
type noiseFilter struct{ logrus.Formatter }

// Format implements logrus.Formatter.
func (f noiseFilter) Format(e *logrus.Entry) ([]byte, error) {
	if slices.ContainsFunc(withEnvironment, func(start string) bool { return strings.HasPrefix(e.Message, start) }) {
		return nil, nil
	}
	if e.Logger.IsLevelEnabled(logrus.DebugLevel) {
		return f.Formatter.Format(e)
	}
	for _, h := range noise {
		if strings.HasPrefix(e.Message, h.start) && strings.HasSuffix(e.Message, h.end) {
			return nil, nil
		}
	}
	return f.Formatter.Format(e)
}
