package records

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/connectivity"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// all is the prefix of every key.
const all = "/"

// healthKey is a key that kine creates for itself.
const healthKey = "/registry/health"

// The number of keys in a page. It adapts to their size, so that a page has about pageBytes, and at
// most doubles from page to page. Large pages delay the writes of other clients.
const (
	firstPage, lastPage = 10, 32
	pageBytes           = 256 << 10
)

const (
	// requestTimeout limits a request to etcd. It covers an election or a defragmentation.
	requestTimeout = 45 * time.Second
	// unknownLease is the TTL in seconds of keys whose lease only the leader knows. It is short, because
	// the addresses of API servers have leases, besides events.
	unknownLease = 60
)

// Data is the content of a datastore at one revision.
type Data struct {
	Revision int64
	Keys     []*mvccpb.KeyValue // sorted by key
}

// All returns the keys as a sequence without errors.
func (d Data) All() Keys {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		for _, kv := range d.Keys {
			if !yield(kv, nil) {
				return
			}
		}
	}
}

// Keys is a sequence of sorted keys. It ends after an error. The lease of a key is its TTL in
// seconds.
type Keys = iter.Seq2[*mvccpb.KeyValue, error]

// Source is a datastore to read.
type Source struct {
	Client *clientv3.Client
	// Kine is true for kine. Its lease IDs are TTLs in seconds, and it reads the values of a whole
	// range also for a request with a limit.
	Kine bool
	// Local reads the data of one etcd member, which needs no quorum and may be outdated.
	Local bool
}

// Get reads keys. A request to etcd fails after requestTimeout, because it would wait for a quorum.
func (s Source) Get(ctx context.Context, key string, opts ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	if s.Kine {
		return s.getWhileConnected(ctx, key, opts...)
	}
	if s.Local {
		opts = append(opts, clientv3.WithSerializable())
	}
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	res, err := s.Client.Get(limited, key, opts...)
	return res, withCause(ctx, limited, err)
}

var errStopped = errors.New("the datastore has stopped, or has moved to etcd because a server joined")

// getWhileConnected has no time limit, because a large database on a slow disk can take long. It
// checks the connection after each requestTimeout: the client would wait forever for a new one.
func (s Source) getWhileConnected(ctx context.Context, key string, opts ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	var checking sync.WaitGroup
	defer checking.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	checking.Go(func() {
		for poll.Pause(ctx, requestTimeout); ctx.Err() == nil; poll.Pause(ctx, requestTimeout) {
			if s.Client.ActiveConnection().GetState() != connectivity.Ready {
				cancel(errStopped)
			}
		}
	})
	res, err := s.Client.Get(ctx, key, opts...)
	if err != nil && errors.Is(context.Cause(ctx), errStopped) {
		return nil, errStopped
	}
	return res, err
}

// leaseSeconds returns the TTL that a lease of etcd was granted with.
func (s Source) leaseSeconds(ctx context.Context, lease int64) (int64, error) {
	if s.Local {
		return unknownLease, nil
	}
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	res, err := s.Client.TimeToLive(limited, clientv3.LeaseID(lease))
	if err != nil {
		return 0, withCause(ctx, limited, err)
	}
	return max(res.GrantedTTL, 1), nil // 0 if it has expired
}

// withCause explains the error of a request that exceeded its own time limit.
func withCause(ctx, limited context.Context, err error) error {
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return fmt.Errorf("etcd has stopped or lost its quorum: %w", err)
	}
	return err
}

// Read returns all keys at one revision.
func Read(ctx context.Context, from Source) (Data, error) {
	var d Data
	err := Pages(ctx, from, func(revision int64, keys []*mvccpb.KeyValue) error {
		d.Revision = revision
		d.Keys = append(d.Keys, keys...)
		return nil
	})
	return d, err
}

// Pages reads all keys at one revision and calls take for each page.
func Pages(ctx context.Context, from Source, take func(revision int64, keys []*mvccpb.KeyValue) error) error {
	leases := map[int64]int64{}
	var revision int64
	var names []string // of the keys from next on; only for kine
	if from.Kine {
		var err error
		if names, revision, err = list(ctx, from); err != nil {
			return err
		}
	}
	for next, limit := all, firstPage; next != ""; {
		end, opts := clientv3.GetPrefixRangeEnd(all), []clientv3.OpOption{clientv3.WithLimit(int64(limit)), clientv3.WithRev(revision)}
		if from.Kine && len(names) > limit {
			end, names = names[limit], names[limit:]
		}
		res, err := from.Get(ctx, next, append(opts, clientv3.WithRange(end))...)
		if err != nil {
			return fmt.Errorf("read keys from %q: %w", next, err)
		}
		if revision == 0 {
			revision = res.Header.Revision
		}
		switch {
		case end != clientv3.GetPrefixRangeEnd(all):
			next = end
		case res.More && len(res.Kvs) > 0:
			next = string(res.Kvs[len(res.Kvs)-1].Key) + "\x00"
		default:
			next = ""
		}
		limit = min(pageAfter(res.Kvs), 2*limit)
		keys, err := normal(ctx, from, res.Kvs, leases)
		if err != nil {
			return err
		}
		if err := take(revision, keys); err != nil {
			return err
		}
	}
	return nil
}

// list returns the sorted names of all keys, and the revision.
func list(ctx context.Context, from Source) ([]string, int64, error) {
	res, err := from.Get(ctx, all, clientv3.WithRange(clientv3.GetPrefixRangeEnd(all)), clientv3.WithKeysOnly())
	if err != nil {
		return nil, 0, fmt.Errorf("list keys: %w", err)
	}
	names := make([]string, len(res.Kvs))
	for i, kv := range res.Kvs {
		names[i] = string(kv.Key)
	}
	return names, res.Header.Revision, nil
}

func sizeOf(keys []*mvccpb.KeyValue) int {
	size := 0
	for _, kv := range keys {
		size += len(kv.Value)
	}
	return size
}

// pageAfter returns the number of keys in the next page.
func pageAfter(keys []*mvccpb.KeyValue) int {
	return min(max(len(keys)*pageBytes/(sizeOf(keys)+1), 1), lastPage)
}

// normal removes kine's own key and replaces lease IDs with TTLs.
func normal(ctx context.Context, from Source, keys []*mvccpb.KeyValue, leases map[int64]int64) ([]*mvccpb.KeyValue, error) {
	var found []*mvccpb.KeyValue
	for _, kv := range keys {
		if string(kv.Key) == healthKey {
			continue
		}
		if kv.Lease != 0 && !from.Kine {
			seconds, known := leases[kv.Lease]
			if !known {
				var err error
				if seconds, err = from.leaseSeconds(ctx, kv.Lease); err != nil {
					return nil, fmt.Errorf("read lease of key %q: %w", kv.Key, err)
				}
				leases[kv.Lease] = seconds
			}
			kv.Lease = seconds
		}
		found = append(found, kv)
	}
	return found, nil
}
