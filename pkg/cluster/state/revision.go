package state

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Revision returns a number that differs after each change of a document, or 0 if there is none. It is
// as current as Get, but does not read the document.
func Revision(ctx context.Context, s *Store, name string) (int64, error) {
	kv, err := s.connect()
	if err != nil {
		return 0, err
	}
	res, err := kv.Get(ctx, root+name, clientv3.WithKeysOnly())
	if err != nil {
		return 0, fmt.Errorf("read cluster state %s: %w", name, err)
	}
	if len(res.Kvs) == 0 {
		return 0, nil
	}
	return res.Kvs[0].ModRevision, nil
}
