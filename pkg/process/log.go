package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/process/lastexit"
	"github.com/kelp-project/kelp/pkg/process/logstream"
)

// setupLog returns kelp's logger. It configures logrus's standard logger, which klog and libraries
// use, in the same way, but omits their info messages unless the level is debug.
func setupLog(cfg config.Log, debug bool, out io.Writer) *logrus.Logger {
	own, libraries := logrus.New(), logrus.StandardLogger()
	setLevels(own, cfg.Level, debug)
	form := formatOf(cfg)
	own.SetFormatter(withoutSecrets{form})
	libraries.SetFormatter(withComponent{withoutSecrets{form}})
	own.SetOutput(out)
	libraries.SetOutput(out)
	return own
}

func formatOf(cfg config.Log) logrus.Formatter {
	if cfg.Format == config.LogJSON {
		return &logrus.JSONFormatter{TimestampFormat: time.RFC3339Nano}
	}
	return textFormat{}
}

// standardError returns the output of the log. Its reader can neither end nor block the process.
func standardError(cfg config.Log) io.Writer {
	return logstream.New(syscall.Stderr, func(dropped int) []byte {
		line, _ := formatOf(cfg).Format(&logrus.Entry{ // Both formats can print a number.
			Time: time.Now(), Level: logrus.WarnLevel, Message: "dropped messages while the log was unavailable",
			Data: logrus.Fields{"count": dropped},
		})
		return line
	})
}

// SetLevel changes the level of kelp's logger, which ctx carries, and of the libraries' logger.
func SetLevel(ctx context.Context, l config.LogLevel, debug bool) {
	setLevels(log.G(ctx).Logger, l, debug)
}

func setLevels(own *logrus.Logger, l config.LogLevel, debug bool) {
	at, err := logrus.ParseLevel(string(l))
	switch {
	case debug:
		at = logrus.DebugLevel
	case err != nil: // the configuration is invalid
		at = logrus.InfoLevel
	}
	own.SetLevel(at)
	if at == logrus.InfoLevel {
		at = logrus.WarnLevel
	}
	logrus.SetLevel(at)
}

// withComponent adds the component to messages of libraries. Unless the level is debug, it omits those
// that only say that their work was stopped, as kine's do if it stops right after its start.
type withComponent struct{ logrus.Formatter }

// Format implements logrus.Formatter.
func (f withComponent) Format(e *logrus.Entry) ([]byte, error) {
	if e.Level == logrus.FatalLevel { // logrus exits after this message
		reason, _ := e.Data[logrus.ErrorKey].(error)
		lastexit.Record(exitProblem(caller(), errors.Join(errors.New(e.Message), reason)))
	}
	if containsObject(e.Message) {
		return nil, nil
	}
	stopped := strings.HasSuffix(e.Message, context.Canceled.Error()) ||
		strings.HasSuffix(e.Message, "sql: database is closed")
	if stopped && !e.Logger.IsLevelEnabled(logrus.DebugLevel) {
		return nil, nil
	}
	if _, ok := e.Data[componentKey]; !ok {
		e.Data[componentKey] = caller() // e is a copy for this message
	}
	return f.Formatter.Format(e)
}

// textFormat formats a line as time, level unless it is info, component, message and sorted fields.
// The journal adds the date.
type textFormat struct{}

// Format implements logrus.Formatter.
func (textFormat) Format(e *logrus.Entry) ([]byte, error) {
	var b strings.Builder
	b.WriteString(e.Time.Format("15:04:05.000 "))
	if e.Level != logrus.InfoLevel {
		fmt.Fprintf(&b, "%-7s ", strings.ToUpper(e.Level.String()))
	}
	component, ok := e.Data[componentKey]
	if !ok {
		component = "kelp"
	}
	fmt.Fprintf(&b, "%-18v ", component)
	b.WriteString(strings.TrimRight(e.Message, "\n"))
	for _, key := range slices.Sorted(maps.Keys(e.Data)) {
		if key == componentKey {
			continue
		}
		value := fmt.Sprint(e.Data[key])
		if value == "" || strings.ContainsAny(value, " \"\n\t=") {
			value = fmt.Sprintf("%q", value)
		}
		fmt.Fprintf(&b, " %s=%s", key, value)
	}
	b.WriteByte('\n')
	return []byte(b.String()), nil
}
