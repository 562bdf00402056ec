package formats

import (
	"context"
	"fmt"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// read returns keys of the datastore that are no documents.
func (m *Migrator) read(ctx context.Context, key string, opts ...clientv3.OpOption) ([]*mvccpb.KeyValue, error) {
	client, err := m.Datastore()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	res, err := client.Get(ctx, key, opts...)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	return res.Kvs, nil
}

// delete deletes keys that read has returned.
func (m *Migrator) delete(ctx context.Context, keys ...*mvccpb.KeyValue) error {
	client, err := m.Datastore()
	if err != nil {
		return err
	}
	defer client.Close()
	for _, kv := range keys {
		key := string(kv.Key)
		// kine accepts a deletion in this form only.
		res, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", kv.ModRevision)).
			Then(clientv3.OpDelete(key)).Else(clientv3.OpGet(key)).Commit()
		if err != nil {
			return fmt.Errorf("delete %s: %w", key, err)
		}
		if !res.Succeeded && len(res.Responses) > 0 && len(res.Responses[0].GetResponseRange().GetKvs()) > 0 {
			return fmt.Errorf("delete %s: it was changed at the same time", key)
		}
	}
	return nil
}
