package attempts

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"
)

// Registries collects why containerd's resolver failed at each mirror, and at the registry.
//
// Upstream (containerd 2.4): the resolver returns one error, and only logs the others. Remove when it
// returns all. TestFailedPullNamesEachMirror fails if its log changes.
type Registries struct {
	outer *log.Entry
	name  func(host, url string) string

	mu       sync.Mutex
	failures []error
}

// WatchRegistries returns a context for one pull, and its collector. The function, which can be nil,
// returns the name of a host for a user.
func WatchRegistries(ctx context.Context, name func(host, url string) string) (context.Context, *Registries) {
	r := &Registries{outer: log.G(ctx), name: name}
	logger := logrus.New()
	logger.SetOutput(io.Discard)
	logger.SetLevel(max(logrus.InfoLevel, r.outer.Logger.GetLevel()))
	logger.AddHook(r)
	return log.WithLogger(ctx, logrus.NewEntry(logger)), r
}

// Levels implements logrus.Hook.
func (r *Registries) Levels() []logrus.Level { return logrus.AllLevels }

// Fire implements logrus.Hook. It passes each entry on to the logger of the original context.
func (r *Registries) Fire(e *logrus.Entry) error {
	r.outer.WithFields(e.Data).Log(e.Level, e.Message)
	host, _ := e.Data["host"].(string)
	url, _ := e.Data["url"].(string)
	cause := causeIn(e)
	if host == "" || cause == nil {
		return nil
	}
	if r.name != nil {
		host = r.name(host, url)
	}
	failure := fmt.Errorf("%s: %w", host, cause)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.ContainsFunc(r.failures, func(known error) bool { return known.Error() == failure.Error() }) {
		r.failures = append(r.failures, failure)
	}
	return nil
}

// causeIn returns why the resolver has given up a host, or nil for an entry about something else.
func causeIn(e *logrus.Entry) error {
	event, status, responded := strings.Cut(e.Message, " after status: ")
	if event != "trying next host" && event != "fetch failed" {
		return nil
	}
	if responded {
		return httpStatus(status)
	}
	err, _ := e.Data[logrus.ErrorKey].(error)
	return err
}

// httpStatus is the status line of a response.
type httpStatus string

func (s httpStatus) Error() string { return string(s) }

func (s httpStatus) Is(target error) bool {
	return target == fs.ErrNotExist && strings.HasPrefix(string(s), "404")
}

// Explain returns the error of the pull after the failure of each host, if several have failed.
func (r *Registries) Explain(err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil || len(r.failures) < 2 {
		return err
	}
	return fmt.Errorf("%s; result: %w", Join(r.failures...).Error(), err)
}
