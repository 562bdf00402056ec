package state

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Reseal re-encrypts all fields that Seal has encrypted with this server's newest key. Afterwards
// older keys cannot decrypt anything in the datastore.
func Reseal(ctx context.Context, s *Store) error {
	documents, err := s.withSealedFields(ctx)
	if err != nil {
		return err
	}
	for name := range documents {
		if err := Update(ctx, s, name, func(content *json.RawMessage) error { return s.reseal(name, content) }); err != nil {
			return fmt.Errorf("re-encrypt cluster state %s: %w", name, err)
		}
	}
	return nil
}

// CheckSealed returns the number of documents with fields that Seal has encrypted, or an error if this
// server cannot decrypt one of them.
func CheckSealed(ctx context.Context, s *Store) (int, error) {
	documents, err := s.withSealedFields(ctx)
	if err != nil {
		return 0, err
	}
	for name, value := range documents {
		if err := s.reseal(name, &value); err != nil {
			return 0, err
		}
	}
	return len(documents), nil
}

// withSealedFields returns the stored values of the documents that have encrypted fields, by name.
func (s *Store) withSealedFields(ctx context.Context) (map[string]json.RawMessage, error) {
	kv, err := s.connect()
	if err != nil {
		return nil, err
	}
	res, err := kv.Get(ctx, root, clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("list cluster state: %w", err)
	}
	prefix := []byte(base64.StdEncoding.EncodeToString([]byte(sealedPrefix)))
	documents := map[string]json.RawMessage{}
	for _, k := range res.Kvs {
		if bytes.Contains(k.Value, prefix) {
			documents[strings.TrimPrefix(string(k.Key), root)] = k.Value
		}
	}
	return documents, nil
}

func (s *Store) reseal(document string, content *json.RawMessage) error {
	var all any
	decoder := json.NewDecoder(bytes.NewReader(*content))
	decoder.UseNumber() // keeps large numbers exact
	if err := decoder.Decode(&all); err != nil {
		return err
	}
	all, err := s.resealed(document, all)
	if err == nil {
		*content, err = json.Marshal(all)
	}
	return err
}

// resealed returns a JSON value with its encrypted fields re-encrypted.
func (s *Store) resealed(document string, value any) (_ any, err error) {
	switch v := value.(type) {
	case map[string]any:
		for key := range v {
			if v[key], err = s.resealed(document, v[key]); err != nil {
				return nil, err
			}
		}
	case []any:
		for i := range v {
			if v[i], err = s.resealed(document, v[i]); err != nil {
				return nil, err
			}
		}
	case string:
		sealed, err := base64.StdEncoding.DecodeString(v)
		rest, found := bytes.CutPrefix(sealed, []byte(sealedPrefix))
		if err != nil || !found {
			return v, nil
		}
		field, _, _ := bytes.Cut(rest, []byte("\n"))
		plain, err := s.Open(document, string(field), sealed)
		if err != nil {
			return nil, err
		}
		return s.Seal(document, string(field), plain)
	}
	return value, nil
}
