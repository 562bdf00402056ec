package state

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Mirror calls all with the documents in a directory, by their names in it. Then it calls change
// for each document that is written, and with nil for each that is deleted. A change costs the same
// in a large directory as in a small one. If the watch fails, Mirror logs the error and starts over
// with all of them. It returns nil when ctx ends.
func Mirror[T any](ctx context.Context, s *Store, dir string, all func(map[string]T), change func(name string, content *T)) error {
	return retrying(ctx, dir, func(succeeded func()) error {
		documents, revision, err := list[T](ctx, s, dir)
		if err != nil {
			return err
		}
		all(documents)
		succeeded()
		return watch(ctx, s, dir, revision+1, change)
	})
}

// watch calls change for each change of a document in a directory from a revision on.
func watch[T any](ctx context.Context, s *Store, dir string, from int64, change func(name string, content *T)) error {
	client, err := s.connect()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	prefix := root + dir + "/"
	for c := range client.Watch(clientv3.WithRequireLeader(ctx), prefix, clientv3.WithPrefix(), clientv3.WithRev(from)) {
		if err := c.Err(); err != nil {
			return fmt.Errorf("watch cluster state %s: %w", dir, errors.Join(errWatchEnded, err))
		}
		for _, e := range c.Events {
			name := strings.TrimPrefix(string(e.Kv.Key), prefix)
			if e.Type == clientv3.EventTypeDelete {
				change(name, nil)
				continue
			}
			var doc document[T]
			if err := json.Unmarshal(e.Kv.Value, &doc); err != nil {
				return fmt.Errorf("decode cluster state %s/%s: %w", dir, name, err)
			}
			change(name, &doc.Content)
		}
	}
	return fmt.Errorf("watch cluster state %s: %w", dir, errWatchEnded)
}
