package deletions

import (
	"context"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

// maxCached limits the values that stay in memory from the selection until they are written, in bytes.
const maxCached = 4 << 20

// item is an object that a snapshot can contain.
type item struct {
	objects.Ref
	key      string
	revision int64 // at which it is read
	modified int64 // identifies its version
	cached   *mvccpb.KeyValue
}

// selection is the content of a snapshot.
type selection struct {
	history   *history
	namespace string
	revision  int64
	items     map[string]*item // by key
	claims    []Claim

	outside []*item // the cluster-wide objects that are not selected
	needs   needs
	cached  int
}

// selectObjects returns the objects of a namespace at a revision, and the cluster-wide objects that a restore of them
// can need. It adds the objects of earlier deletions if they no longer existed then.
func selectObjects(ctx context.Context, h *history, namespace string, revision int64, earlier []event) (*selection, error) {
	keys, err := h.keys(ctx, revision)
	if err != nil {
		return nil, err
	}
	s := &selection{history: h, namespace: namespace, revision: revision, items: map[string]*item{}, needs: needs{}}
	all := map[string]*item{}
	consider := func(key string, revision, modified int64) {
		ref, isObject := objects.ParseKey(key)
		isRelated := ref.Namespace == namespace || ref.Namespace == "" || resourceOf(ref) == helmCharts
		if isObject && isRelated && !slices.Contains(transient, resourceOf(ref)) {
			all[key] = &item{Ref: ref, key: key, revision: revision, modified: modified}
		}
	}
	for _, d := range earlier {
		if d.revision <= revision {
			consider(d.key, d.revision-1, d.revision)
		}
	}
	for _, kv := range keys {
		consider(string(kv.Key), revision, kv.ModRevision)
	}
	var own []*item
	for _, key := range slices.Sorted(maps.Keys(all)) {
		switch it := all[key]; namespaceOf(it.Ref) {
		case namespace:
			own = append(own, it)
		default:
			s.outside = append(s.outside, it)
		}
	}
	return s, s.addAll(ctx, own)
}

// addAll adds objects, and all that they refer to.
func (s *selection) addAll(ctx context.Context, list []*item) error {
	for len(list) > 0 {
		for _, it := range list {
			if err := s.add(ctx, it); err != nil {
				return err
			}
		}
		list = nil
		for _, it := range s.outside {
			if s.items[it.key] == nil && s.needs.has(it.Ref) {
				list = append(list, it)
			}
		}
	}
	return nil
}

func (s *selection) add(ctx context.Context, it *item) error {
	s.items[it.key] = it
	kv, err := s.read(ctx, it)
	if err != nil || kv == nil {
		return err
	}
	if s.cached+len(kv.Value) <= maxCached {
		it.cached = kv
		s.cached += len(kv.Value)
	}
	resource := resourceOf(it.Ref)
	if slices.Contains([]string{secrets, "configmaps", definitions}, resource) { // they are large, and refer to nothing
		return nil
	}
	value := s.history.plain(ctx, kv, it.revision)
	s.needs.add(it.Ref, value, s.outside)
	if resource != claims {
		return nil
	}
	if claim := claimOf(value); claim.Name != "" {
		s.claims = append(s.claims, claim)
	}
	return nil
}

// read returns an object, or nil if only a compacted revision had it.
func (s *selection) read(ctx context.Context, it *item) (*mvccpb.KeyValue, error) {
	if it.cached != nil {
		return it.cached, nil
	}
	kv, err := s.history.get(ctx, it.key, it.revision)
	switch {
	case isCompacted(err) && it.revision != s.revision:
		return nil, nil
	case err != nil, kv == nil:
		return nil, err
	case it.Namespace != s.namespace, isRelease(it.Ref):
		return s.rewind(ctx, it.Ref, kv, it.revision)
	}
	return kv, nil
}

// rewind returns the version of an object from before its deletion was requested, if the datastore still has that.
// The deletion of a HelmChart or a definition precedes the burst that it causes, and Helm can wait for its hooks.
func (s *selection) rewind(ctx context.Context, ref objects.Ref, kv *mvccpb.KeyValue, revision int64) (*mvccpb.KeyValue, error) {
	for version := kv; ; {
		value := s.history.plain(ctx, version, revision)
		isDeleting := value.mayBeDeleting() && value.metadata().DeletionTimestamp != nil
		isLeaving := isRelease(ref) && isUninstalled(value.metadata())
		if !isDeleting && !isLeaving {
			return version, nil
		}
		revision = version.ModRevision - 1
		earlier, err := s.history.get(ctx, string(kv.Key), revision)
		if err != nil && !isCompacted(err) {
			return nil, err
		}
		if earlier == nil {
			return kv, nil
		}
		version = earlier
	}
}

// pages passes the keys of Secrets, and then each object.
func (s *selection) pages(ctx context.Context, take func(int64, []*mvccpb.KeyValue) error) error {
	pass := func(kv *mvccpb.KeyValue, err error) error {
		if err != nil || kv == nil {
			return err
		}
		return take(s.revision, []*mvccpb.KeyValue{kv})
	}
	if err := pass(s.history.get(ctx, objects.EncryptionKey, s.revision)); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(s.items)) {
		if err := pass(s.read(ctx, s.items[key])); err != nil {
			return err
		}
	}
	return nil
}
