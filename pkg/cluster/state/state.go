package state

import (
	"bytes"
	"context"
	"crypto/cipher"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/pki"
)

// root is the datastore prefix of all documents. Kubernetes stores its objects below /registry/.
const root = "/kelp/"

// Options configure a Store.
type Options struct {
	// Connect returns a new datastore client.
	Connect func() (*clientv3.Client, error)
	// Paths locate the keys with which Seal encrypts.
	Paths config.Paths
	// Server is the name of this server. Watch records what it applied.
	Server string
}

// Store reads and writes documents. It is safe for concurrent use, by several servers too.
type Store struct {
	opts   Options
	mu     sync.Mutex
	client *clientv3.Client
}

// New returns a Store. The first use connects it.
func New(opts Options) *Store { return &Store{opts: opts} }

// Open returns the Store of the server with this configuration.
func Open(cfg config.Config) *Store { return OpenAt(cfg, datastore.New(cfg)) }

// OpenAt is like Open, with the datastore of that configuration.
func OpenAt(cfg config.Config, ds *datastore.Datastore) *Store {
	return New(Options{Connect: func() (*clientv3.Client, error) { return ds.Client() }, Paths: cfg.Paths(), Server: cfg.Node.Name})
}

// Close closes the connection to the datastore. A later use connects again.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client == nil {
		return nil
	}
	client := s.client
	s.client = nil
	return client.Close()
}

func (s *Store) connect() (*clientv3.Client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client == nil {
		client, err := s.opts.Connect()
		if err != nil {
			return nil, err
		}
		s.client = client
	}
	return s.client, nil
}

// Get returns a document, or the zero T if there is none.
func Get[T any](ctx context.Context, s *Store, name string) (T, error) {
	doc, err := get[T](ctx, s, name)
	return doc.Content, err
}

// List returns the documents in a directory, by their names in it.
func List[T any](ctx context.Context, s *Store, dir string) (map[string]T, error) {
	found, _, err := list[T](ctx, s, dir)
	return found, err
}

// list also returns the revision of the datastore.
func list[T any](ctx context.Context, s *Store, dir string) (found map[string]T, revision int64, err error) {
	kv, err := s.connect()
	if err != nil {
		return nil, 0, err
	}
	prefix := root + dir + "/"
	res, err := kv.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return nil, 0, fmt.Errorf("list cluster state %s: %w", dir, err)
	}
	found = map[string]T{}
	for _, k := range res.Kvs {
		var doc document[T]
		if err := json.Unmarshal(k.Value, &doc); err != nil {
			return nil, 0, fmt.Errorf("decode cluster state %s: %w", strings.TrimPrefix(string(k.Key), root), err)
		}
		found[strings.TrimPrefix(string(k.Key), prefix)] = doc.Content
	}
	return found, res.Header.Revision, nil
}

// Update applies change to the current document and writes the result if it differs. If another
// server writes in the meantime, Update starts over. If change fails, Update returns its error and
// writes nothing.
func Update[T any](ctx context.Context, s *Store, name string, change func(*T) error) error {
	for {
		doc, err := get[T](ctx, s, name)
		if err != nil {
			return err
		}
		before, err := json.Marshal(doc.Content)
		if err != nil {
			return fmt.Errorf("encode cluster state %s: %w", name, err)
		}
		if err := change(&doc.Content); err != nil {
			return err
		}
		after, err := json.Marshal(doc.Content)
		if err != nil {
			return fmt.Errorf("encode cluster state %s: %w", name, err)
		}
		if doc.revision != 0 && string(before) == string(after) {
			return nil
		}
		doc.Version++
		text, err := json.Marshal(doc)
		if err != nil {
			return fmt.Errorf("encode cluster state %s: %w", name, err)
		}
		if err := s.put(ctx, name, string(text), doc.revision); !errors.Is(err, errConflict) {
			return err
		}
	}
}

// Put replaces a document, unless it has this content already.
func Put[T any](ctx context.Context, s *Store, name string, content T) error {
	return Update(ctx, s, name, func(stored *T) error {
		*stored = content
		return nil
	})
}

// Delete removes a document, if there is one.
func Delete(ctx context.Context, s *Store, name string) error {
	return DeleteIf(ctx, s, name, func(json.RawMessage) bool { return true })
}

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

// document is a document in the datastore.
type document[T any] struct {
	// Version is the number of writes. Unlike the datastore's revision, a restore does not change
	// it.
	Version int64 `json:"version"`
	Content T     `json:"content"`

	revision int64 // in the datastore, 0 if the document does not exist
}

func get[T any](ctx context.Context, s *Store, name string) (doc document[T], err error) {
	kv, err := s.connect()
	if err != nil {
		return doc, err
	}
	res, err := kv.Get(ctx, root+name)
	if err != nil {
		return doc, fmt.Errorf("read cluster state %s: %w", name, err)
	}
	if len(res.Kvs) == 0 {
		return doc, nil
	}
	if err := json.Unmarshal(res.Kvs[0].Value, &doc); err != nil {
		return doc, fmt.Errorf("decode cluster state %s: %w", name, err)
	}
	doc.revision = res.Kvs[0].ModRevision
	return doc, nil
}

// errConflict reports that another server has written the key since it was read.
var errConflict = errors.New("the document was changed at the same time")

// put writes a document if it still has the revision over, which is 0 for a new one.
func (s *Store) put(ctx context.Context, name, value string, over int64) error {
	kv, err := s.connect()
	if err != nil {
		return err
	}
	txn := kv.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(root+name), "=", over)).Then(clientv3.OpPut(root+name, value))
	if over != 0 { // kine accepts a creation and an update in these forms only
		txn = txn.Else(clientv3.OpGet(root + name))
	}
	res, err := txn.Commit()
	switch {
	case err != nil:
		return fmt.Errorf("write cluster state %s: %w", name, err)
	case !res.Succeeded:
		return errConflict
	}
	return nil
}

// sealedPrefix and the name of the field are the start of everything that Seal returns, so that
// Reseal finds it in any document. Its base64 form in JSON is always the same, because its length
// is a multiple of three.
const sealedPrefix = "kelp sealed:"

// Seal encrypts a field of a document with a key that only the cluster's servers have. The result
// can be opened only with the same document and field names.
func (s *Store) Seal(document, field string, plain []byte) ([]byte, error) {
	aead, err := pki.SealingCipher(s.opts.Paths, "cluster state "+document)
	if err != nil {
		return nil, err
	}
	return aead.Seal([]byte(sealedPrefix+field+"\n"), nil, plain, []byte(field)), nil
}

// Open decrypts what Seal has encrypted.
func (s *Store) Open(document, field string, sealed []byte) ([]byte, error) {
	aead, err := pki.SealingCipher(s.opts.Paths, "cluster state "+document)
	if err != nil {
		return nil, err
	}
	return openSealed(aead, document, field, sealed)
}

// OpenWith is like Store.Open, with the sealing keys of a snapshot.
func OpenWith(sealingKeys []byte, document, field string, sealed []byte) ([]byte, error) {
	aead, err := pki.SealingCipherOf(sealingKeys, "cluster state "+document)
	if err != nil {
		return nil, err
	}
	return openSealed(aead, document, field, sealed)
}

func openSealed(aead cipher.AEAD, document, field string, sealed []byte) ([]byte, error) {
	plain, err := aead.Open(nil, nil, bytes.TrimPrefix(sealed, []byte(sealedPrefix+field+"\n")), []byte(field))
	if err != nil {
		return nil, fmt.Errorf("decrypt %s in cluster state %s with the keys of this server: %w", field, document, err)
	}
	return plain, nil
}
