package state

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/watchhealth"
)

// retryAfter is the pause before a failed or unfinished step is retried.
const retryAfter = 2 * time.Second

// appliedDir is the directory below a document with the version that each server applied.
const appliedDir = "/applied"

// ErrPending is returned by an apply function that is not done yet. Watch calls it again, without a
// log message.
var ErrPending = errors.New("not applied yet")

// Watch calls apply with the current document and after each change, until ctx ends. It records the
// version that this server applied: see Applied. If apply fails, Watch logs the error and retries.
func Watch[T any](ctx context.Context, s *Store, name string, apply func(context.Context, T) error) error {
	return Follow(ctx, s, name, func(ctx context.Context) (done bool, err error) {
		doc, err := get[T](ctx, s, name)
		if err != nil {
			return false, err
		}
		if err := apply(ctx, doc.Content); errors.Is(err, ErrPending) {
			return false, nil
		} else if err != nil {
			return false, err
		}
		if doc.revision == 0 {
			return true, nil
		}
		return true, Put(ctx, s, name+appliedDir+"/"+s.opts.Server, doc.Version)
	})
}

// Progress reports which servers have applied a document.
type Progress struct {
	Version int64            `json:"version"` // of the document
	Applied map[string]int64 `json:"applied"` // the version that each server applied, by name
}

// Behind returns the servers in a list that have not applied the current version.
func (p Progress) Behind(servers []string) []string {
	var behind []string
	for _, server := range servers {
		if p.Applied[server] != p.Version {
			behind = append(behind, server)
		}
	}
	return behind
}

// Servers reports, by name, whether servers have applied the current version of a document.
type Servers map[string]bool

// Behind returns the servers that have not, sorted. They may be stopped.
func (s Servers) Behind() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(server string) bool { return s[server] })
}

// Applied returns the version of a document that each server applied.
func Applied(ctx context.Context, s *Store, name string) (Progress, error) {
	doc, err := get[json.RawMessage](ctx, s, name)
	if err != nil {
		return Progress{}, err
	}
	applied, err := List[int64](ctx, s, name+appliedDir)
	return Progress{Version: doc.Version, Applied: applied}, err
}

// Forget deletes what Watch has recorded for all servers except those in but.
func Forget(ctx context.Context, s *Store, name string, but []string) error {
	applied, err := List[int64](ctx, s, name+appliedDir)
	if err != nil {
		return err
	}
	for server := range applied {
		if slices.Contains(but, server) {
			continue
		}
		if err := Delete(ctx, s, name+appliedDir+"/"+server); err != nil {
			return err
		}
	}
	return nil
}

// Follow calls step at once, after each change of the document or of a document below it, and every
// two seconds while step is not done. If step fails, Follow logs the error and retries. It returns
// nil when ctx ends.
func Follow(ctx context.Context, s *Store, name string, step func(context.Context) (done bool, err error)) error {
	return retrying(ctx, name, func(succeeded func()) error {
		return s.follow(ctx, name, func(ctx context.Context) (bool, error) {
			done, err := step(ctx)
			if err == nil {
				succeeded()
			}
			return done, err
		})
	})
}

// retrying calls watch until ctx ends. It logs an error once, until watch calls succeeded.
func retrying(ctx context.Context, name string, watch func(succeeded func()) error) error {
	logged := ""
	for ctx.Err() == nil {
		err := watch(func() {
			logged = ""
			watchhealth.Record(ctx, "of cluster state "+name, nil)
		})
		if err == nil || ctx.Err() != nil {
			continue
		}
		watchhealth.Record(ctx, "of cluster state "+name, err)
		if err.Error() != logged {
			logged = err.Error()
			log.G(ctx).WithError(err).WithField("name", name).WithField("retry", retryAfter).Warn("failed to apply cluster state")
		}
		poll.Pause(ctx, retryAfter)
	}
	return nil
}

func (s *Store) follow(ctx context.Context, name string, step func(context.Context) (bool, error)) error {
	client, err := s.connect()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// The watch starts before the first read, so that no change is missed.
	changes := client.Watch(clientv3.WithRequireLeader(ctx), root+strings.TrimSuffix(name, "/"), clientv3.WithPrefix())
	for {
		done, err := step(ctx)
		if err != nil {
			return err
		}
		var again <-chan time.Time
		if !done {
			again = time.After(retryAfter)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-again:
		case c, ok := <-changes:
			if err := c.Err(); err != nil || !ok {
				return fmt.Errorf("watch cluster state %s: %w", name, errors.Join(errWatchEnded, err))
			}
		}
	}
}

var errWatchEnded = errors.New("the datastore ended the watch")
