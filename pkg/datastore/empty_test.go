package datastore

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
)

func TestDatastoreWithClusterStateIsNotEmpty(t *testing.T) {
	t.Parallel()
	d := &Datastore{client: kinetest.Start(t)()}
	if empty, err := d.Empty(t.Context()); err != nil || !empty {
		t.Errorf("a new datastore is empty: %t, %v", empty, err)
	}
	const key = "/kelp/server-keys"
	if _, err := d.client.Txn(t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).Then(clientv3.OpPut(key, "{}")).Commit(); err != nil {
		t.Fatal(err)
	}
	if empty, err := d.Empty(t.Context()); err != nil || empty {
		t.Errorf("a datastore with a document is empty: %t, %v", empty, err)
	}
}
