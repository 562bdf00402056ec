package records

import (
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func keysOf(n, size int) []*mvccpb.KeyValue {
	list := make([]*mvccpb.KeyValue, n)
	for i := range list {
		list[i] = &mvccpb.KeyValue{Value: make([]byte, size)}
	}
	return list
}

func TestPageSizeAdaptsToTheKeys(t *testing.T) {
	for name, c := range map[string]struct{ keys, size, want int }{
		"large objects, one at a time":          {10, 400_000, 1},
		"a quarter of a megabyte":               {10, 32 << 10, 7},
		"small ones may be followed by large":   {32, 100, lastPage},
		"keys without values":                   {5, 0, lastPage},
		"an object larger than a page is asked": {1, 3 << 20, 1},
	} {
		if got := pageAfter(keysOf(c.keys, c.size)); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestReadEndsIfKineIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{"unix://" + filepath.Join(t.TempDir(), "kine.sock")}, Logger: zap.NewNop()})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if _, err := Read(t.Context(), Source{Client: client, Kine: true}); !errors.Is(err, errStopped) {
			t.Errorf("got %v, want %v", err, errStopped)
		}
	})
}
