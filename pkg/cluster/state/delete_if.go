package state

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// DeleteIf removes a document if there is one and it meets a condition. If another server writes in the
// meantime, DeleteIf starts over.
func DeleteIf[T any](ctx context.Context, s *Store, name string, condition func(T) bool) error {
	kv, err := s.connect()
	if err != nil {
		return err
	}
	for {
		doc, err := get[T](ctx, s, name)
		if err != nil || doc.revision == 0 || !condition(doc.Content) {
			return err
		}
		// kine accepts a deletion in this form only.
		txn, err := kv.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(root+name), "=", doc.revision)).
			Then(clientv3.OpDelete(root + name)).Else(clientv3.OpGet(root + name)).Commit()
		if err != nil {
			return fmt.Errorf("delete cluster state %s: %w", name, err)
		}
		if txn.Succeeded {
			return nil
		}
	}
}
