package process

import (
	"errors"
	"fmt"
	"strings"

	"github.com/go-logr/logr"
	"github.com/sirupsen/logrus"
	"k8s.io/klog/v2"

	"github.com/kelp-project/kelp/pkg/process/lastexit"
)

// setupKlog redirects klog to logrus's standard logger.
func setupKlog() {
	klog.SetLoggerWithOptions(logr.New(sink{}), klog.ContextualLogger(true), klog.WriteKlogBuffer(writeKlog))
}

// klogLevels maps klog's severities, the first letter of a line, to log levels.
var klogLevels = map[byte]logrus.Level{
	'I': logrus.DebugLevel,
	'W': logrus.DebugLevel,
	'E': logrus.WarnLevel,
	'F': logrus.ErrorLevel,
}

// writeKlog logs an unstructured line, which begins with klog's header: "E1123 14:03:46.558861 107
// reflector.go:166] message". klog holds its lock: writeKlog must not use klog.
func writeKlog(line []byte) {
	header, msg, ok := strings.Cut(string(line), "] ")
	if !ok || header == "" {
		header, msg = "E", string(line)
	}
	at, known := klogLevels[header[0]]
	if !known {
		at = logrus.WarnLevel
	}
	emit(at, strings.TrimRight(msg, "\n"), nil, nil)
}

// sink logs the structured messages of klog.
type sink struct{ values []any }

var _ logr.LogSink = sink{}

// Init implements logr.LogSink.
func (s sink) Init(logr.RuntimeInfo) {}

// maxVerbosity is the highest of klog's levels in the debug log. Above it, upstream logs the bodies of
// requests and the environments of containers, which have Secrets and tokens.
const maxVerbosity = 6

// Enabled accepts all messages of level 0, as some of them announce an exit (exitMessages).
func (s sink) Enabled(level int) bool {
	isWanted := level <= maxVerbosity && logrus.IsLevelEnabled(logrus.DebugLevel)
	return level == 0 || isWanted
}

// Info logs a message at level debug.
func (s sink) Info(_ int, msg string, keysAndValues ...any) {
	emit(klogLevels['I'], msg, nil, s.with(keysAndValues))
	s.exit(msg, nil)
}

// Error logs an error as a warning, or at level debug if it is expected.
func (s sink) Error(err error, msg string, keysAndValues ...any) {
	emit(klogLevels['E'], msg, err, s.with(keysAndValues))
	s.exit(msg, err)
}

// exit handles a message that announces an exit. It does not return if the process continues.
func (sink) exit(msg string, err error) {
	if !exitMessages[msg] {
		return
	}
	reason := errors.New(msg)
	if err != nil {
		reason = fmt.Errorf("%s: %w", msg, err)
	}
	refuseExit(reason)
	lastexit.Record(exitProblem(caller(), reason))
}

// WithValues implements logr.LogSink.
func (s sink) WithValues(keysAndValues ...any) logr.LogSink {
	return sink{values: s.with(keysAndValues)}
}

// WithName implements logr.LogSink. It ignores the name: lines have the name of the component.
func (s sink) WithName(string) logr.LogSink { return s }

// with appends to a copy, as other loggers share the array.
func (s sink) with(keysAndValues []any) []any {
	return append(s.values[:len(s.values):len(s.values)], keysAndValues...)
}

// emit logs a message of klog.
func emit(at logrus.Level, msg string, err error, keysAndValues []any) {
	switch {
	case at == logrus.WarnLevel && expected(msg, err):
		at = logrus.DebugLevel
	case exitMessages[strings.TrimRight(msg, "\n")]:
		at = logrus.ErrorLevel
	}
	if !logrus.IsLevelEnabled(at) {
		return
	}
	component := caller()
	if at <= logrus.WarnLevel {
		last := strings.TrimRight(msg, "\n")
		if err != nil {
			last += ": " + err.Error()
		}
		lastErrors.Store(component, last)
	}
	fields := logrus.Fields{componentKey: component}
	for i := 0; i+1 < len(keysAndValues); i += 2 {
		key := fmt.Sprint(keysAndValues[i])
		if key == "err" {
			key = logrus.ErrorKey
		}
		if key != componentKey {
			fields[key] = text(keysAndValues[i+1])
		}
	}
	if err != nil {
		fields[logrus.ErrorKey] = err
	}
	logrus.WithFields(fields).Log(at, strings.TrimRight(msg, "\n"))
}

// text returns a readable form of a value, such as a klog.KObj.
func text(v any) any {
	switch v := v.(type) {
	case string, bool, int, int32, int64, error:
		return v
	case fmt.Stringer:
		return v.String()
	}
	return fmt.Sprintf("%+v", v)
}
