package token

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// document contains all tokens of the cluster.
	document = "tokens"
	// retention is how long a token is stored after it has expired or been used, so that machines
	// learn why it is rejected. The document can contain about 4000 tokens.
	retention = 24 * time.Hour
)

// ErrNotFound reports a token that the cluster does not have.
var ErrNotFound = errors.New("token not found")

// Store reads and writes the tokens of a cluster. It is safe for concurrent use, by several
// servers too.
type Store struct {
	cfg       config.Config
	documents *state.Store
}

// entry is a token in the document.
type entry struct {
	Record
	// Sealed is Record.secret, encrypted. Without encryption a copy of the datastore would reveal
	// the hashes of weak secrets that users chose, and attackers could guess them.
	Sealed []byte `json:"sealed"`
}

// NewStore returns the tokens of the cluster of a server.
func NewStore(cfg config.Config, documents *state.Store) *Store {
	return &Store{cfg: cfg, documents: documents}
}

// Get returns a record, or ErrNotFound.
func (s *Store) Get(ctx context.Context, id string) (Record, error) {
	all, err := state.Get[map[string]entry](ctx, s.documents, document)
	if err != nil {
		return Record{}, err
	}
	found, ok := all[id]
	if !ok {
		return Record{}, ErrNotFound
	}
	return s.open(found)
}

// List returns all records, sorted by ID.
func (s *Store) List(ctx context.Context) ([]Record, error) {
	all, err := state.Get[map[string]entry](ctx, s.documents, document)
	records := []Record{}
	for _, id := range slices.Sorted(maps.Keys(all)) {
		records = append(records, all[id].record())
	}
	return records, err
}

// Create adds a token with a random secret. The record has its role and limits.
func (s *Store) Create(ctx context.Context, r Record) (Token, error) {
	id := newID()
	if r.Ephemeral {
		id = ephemeralPrefix + id
	}
	return s.put(ctx, r, id)
}

// Rotate replaces the default token of a role, or creates it again if it was deleted. It returns
// the path of the token's file. If ttl is 0, the new token does not expire.
func (s *Store) Rotate(ctx context.Context, role Role, ttl time.Duration) (path string, err error) {
	if role == Server && (s.cfg.Token != "" || s.cfg.TokenFile != "") && !joined(s.cfg) {
		return "", errors.New("the configuration sets the server token: remove token and tokenFile from it first")
	}
	r := Record{Role: role}
	if ttl > 0 {
		r.Expires = time.Now().Add(ttl)
	}
	// From here on, servers reject the old secret.
	t, err := s.put(ctx, r, string(role))
	if err != nil {
		return "", err
	}
	path = fileOf(s.cfg.Paths(), role)
	return path, writeFile(path, t)
}

// put creates a token and adds its record, or replaces the record with the same ID.
func (s *Store) put(ctx context.Context, r Record, id string) (Token, error) {
	hash, err := pki.ClusterHash(s.cfg.Paths())
	if err != nil {
		return Token{}, err
	}
	t := New(hash, r.Role, id)
	next, err := s.seal(r.with(t, time.Now()))
	if err != nil {
		return Token{}, err
	}
	return t, s.update(ctx, func(all map[string]entry) error {
		all[id] = next
		return nil
	})
}

// Delete removes a token. It returns ErrNotFound if there is none.
func (s *Store) Delete(ctx context.Context, id string) error {
	return s.update(ctx, func(all map[string]entry) error {
		if _, ok := all[id]; !ok {
			return ErrNotFound
		}
		delete(all, id)
		return nil
	})
}

// Use records that a token with Once was used. If two machines use it at the same time, even on
// different servers, one of them gets ErrUsed.
func (s *Store) Use(ctx context.Context, id string, now time.Time) error {
	return s.update(ctx, func(all map[string]entry) error {
		r, ok := all[id]
		switch {
		case !ok:
			return ErrNotFound
		case r.Once && !r.Used.IsZero():
			return ErrUsed
		case r.Once:
			r.Used = now.UTC().Truncate(time.Second)
			all[id] = r
		}
		return nil
	})
}

// update changes the document. The first update of a cluster adds the default tokens from this
// server's files.
func (s *Store) update(ctx context.Context, change func(map[string]entry) error) error {
	return state.Update(ctx, s.documents, document, func(all *map[string]entry) error {
		if *all == nil {
			first, err := s.defaults()
			if err != nil {
				return err
			}
			*all = first
		}
		maps.DeleteFunc(*all, func(_ string, r entry) bool { return r.invalidSince(time.Now().Add(-retention)) })
		return change(*all)
	})
}

// defaults returns the default tokens in this server's files.
func (s *Store) defaults() (map[string]entry, error) {
	all := map[string]entry{}
	for _, role := range []Role{Server, Agent} {
		path := fileOf(s.cfg.Paths(), role)
		t, exists, err := readFile(path)
		if err == nil && !exists {
			err = fmt.Errorf("read token %s: the file does not exist; kelp server writes it at its first start", path)
		}
		if err != nil {
			return nil, err
		}
		if all[string(role)], err = s.seal(Record{}.with(t, time.Now())); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (s *Store) seal(r Record) (entry, error) {
	plain, err := json.Marshal(r.secret)
	if err != nil {
		return entry{}, fmt.Errorf("encode token %s: %w", r.ID, err)
	}
	sealed, err := s.documents.Seal(document, r.ID, plain)
	return entry{Record: r, Sealed: sealed}, err
}

func (s *Store) open(found entry) (Record, error) {
	r := found.record()
	plain, err := s.documents.Open(document, r.ID, found.Sealed)
	if err != nil {
		return Record{}, err
	}
	if err := json.Unmarshal(plain, &r.secret); err != nil {
		return Record{}, fmt.Errorf("decode token %s: %w", r.ID, err)
	}
	return r, nil
}
