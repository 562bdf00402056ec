package deletions

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/records"
)

const (
	registryPrefix = "/registry/"
	eventsPrefix   = registryPrefix + "events/"
	// clusterKey is the namespace whose UID identifies the cluster.
	clusterKey = registryPrefix + "namespaces/kube-system"
)

func isCompacted(err error) bool { return errors.Is(err, rpctypes.ErrCompacted) }

// history reads earlier revisions of the datastore. It is not safe for concurrent use.
type history struct {
	source         records.Source
	paths          config.Paths
	userEncryption string

	decrypter objects.Decrypter
	// release ends the connections of the decrypter to a key management service. It is nil before the first one.
	release context.CancelFunc
}

func (h *history) close() {
	if h.release != nil {
		h.release()
	}
}

// current returns the revision of the last acknowledged write.
func (h *history) current(ctx context.Context) (int64, error) {
	res, err := h.source.Get(ctx, clusterKey, clientv3.WithKeysOnly())
	if err != nil {
		return 0, fmt.Errorf("read the revision of the datastore: %w", err)
	}
	return res.Header.Revision, nil
}

// get returns a key at a revision, or nil if it did not exist.
func (h *history) get(ctx context.Context, key string, revision int64) (*mvccpb.KeyValue, error) {
	res, err := h.source.Get(ctx, key, clientv3.WithRev(revision))
	if err != nil {
		return nil, fmt.Errorf("read %s at revision %d: %w", key, revision, err)
	}
	if len(res.Kvs) == 0 {
		return nil, nil
	}
	return res.Kvs[0], nil
}

// list returns the objects of a built-in resource in a namespace.
func (h *history) list(ctx context.Context, resource, namespace string, revision int64) (list []stored, err error) {
	res, err := h.source.Get(ctx, registryPrefix+resource+"/"+namespace+"/", clientv3.WithPrefix(), clientv3.WithRev(revision))
	if err != nil {
		return nil, fmt.Errorf("list %s at revision %d: %w", resource, revision, err)
	}
	for _, kv := range res.Kvs {
		list = append(list, h.plain(ctx, kv, revision))
	}
	return list, nil
}

// keys returns the keys of all objects but events, without their values. A key begins with the resource, so no range
// selects a namespace.
func (h *history) keys(ctx context.Context, revision int64) (list []*mvccpb.KeyValue, err error) {
	for _, r := range [][2]string{{registryPrefix, eventsPrefix}, {clientv3.GetPrefixRangeEnd(eventsPrefix), clientv3.GetPrefixRangeEnd(registryPrefix)}} {
		res, err := h.source.Get(ctx, r[0], clientv3.WithRange(r[1]), clientv3.WithKeysOnly(), clientv3.WithRev(revision))
		if err != nil {
			return nil, fmt.Errorf("list keys at revision %d: %w", revision, err)
		}
		list = append(list, res.Kvs...)
	}
	return list, nil
}

// plain returns the value that a key had at a revision, or nil for no key. A value that cannot be decrypted is
// returned as it is. It has no metadata then, so its deletion counts.
func (h *history) plain(ctx context.Context, kv *mvccpb.KeyValue, revision int64) stored {
	if kv == nil {
		return nil
	}
	value, err := h.decrypter.Decrypt(ctx, kv)
	if err != nil && h.loadKeys(ctx, revision) == nil {
		value, err = h.decrypter.Decrypt(ctx, kv)
	}
	if err != nil {
		return kv.Value
	}
	return value
}

// loadKeys replaces the decrypter with one that has the keys of a revision.
func (h *history) loadKeys(ctx context.Context, revision int64) error {
	state, err := h.get(ctx, objects.EncryptionKey, revision)
	if err != nil {
		return err
	}
	lasting, release := context.WithCancel(context.WithoutCancel(ctx))
	decrypter, err := objects.NewDecrypter(lasting, h.paths, state, h.userEncryption)
	if err != nil {
		release()
		return err
	}
	h.close()
	h.decrypter, h.release = decrypter, release
	return nil
}
