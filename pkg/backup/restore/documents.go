package restore

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/kelp-project/kelp/pkg/internal/records"
)

// documentChanges has the new content of documents of the cluster state, by key.
type documentChanges map[string]any

// apply returns the keys of a snapshot with the changes, in order. The documents that the snapshot lacks get the
// revisions after a given one. Each iteration has the same result.
func (c documentChanges) apply(keys records.Keys, revision int64) records.Keys {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		pending := slices.Sorted(maps.Keys(c))
		next := revision
		add := func() bool {
			next++
			kv := &mvccpb.KeyValue{Key: []byte(pending[0]), CreateRevision: next, ModRevision: next, Version: 1}
			pending = pending[1:]
			return yield(c.changed(kv))
		}
		for kv, err := range keys {
			if err != nil {
				yield(nil, err)
				return
			}
			for len(pending) > 0 && pending[0] < string(kv.Key) {
				if !add() {
					return
				}
			}
			if len(pending) > 0 && pending[0] == string(kv.Key) {
				pending = pending[1:]
				kv, err = c.changed(kv)
			}
			if !yield(kv, err) {
				return
			}
		}
		for len(pending) > 0 {
			if !add() {
				return
			}
		}
	}
}

// changed returns a copy of a document with its new content. The version stays, because the servers have applied it.
func (c documentChanges) changed(kv *mvccpb.KeyValue) (*mvccpb.KeyValue, error) {
	var doc struct {
		Version int64 `json:"version"`
		Content any   `json:"content"`
	}
	if json.Unmarshal(kv.Value, &doc) != nil {
		doc.Version = 1
	}
	doc.Content = c[string(kv.Key)]
	value, err := json.Marshal(doc)
	if err != nil {
		return nil, fmt.Errorf("encode cluster state %s: %w", kv.Key, err)
	}
	return &mvccpb.KeyValue{Key: kv.Key, Value: value, CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version}, nil
}
