package objects

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"k8s.io/apiserver/pkg/server/options/encryptionconfig"
	"k8s.io/apiserver/pkg/storage/value"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/secretsencryption"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/pki/format1"
)

// Where a snapshot has the keys of its Secrets. During a migration it has both.
const (
	encryptionKey  = "/kelp/encryption"
	encryptionKey1 = "/kelp/encryption/state"
)

var errNoKey = errors.New("it is encrypted with a key that is neither in the snapshot nor in this server's encryption-provider-config")

// keys decrypts stored objects.
type keys struct {
	sealing, serviceAccount []byte
	transformers            []value.Transformer
	problem                 error // why a key of the snapshot is missing
}

// loadKeys uses the bundled keys of a snapshot, or without them those of this server.
func loadKeys(ctx context.Context, p config.Paths, bundled bundle.Keys, userEncryption string) (k keys, err error) {
	k.sealing, k.serviceAccount = bundled.SealingKeys(), bundled[backup.ServiceAccountKey]
	if bundled == nil {
		if k.sealing, err = os.ReadFile(pki.SealingFile(p)); err != nil {
			return k, fmt.Errorf("read sealing keys: %w", err)
		}
	}
	if userEncryption == "" {
		return k, nil
	}
	own, err := encryptionconfig.LoadEncryptionConfig(ctx, userEncryption, false, "")
	if err != nil {
		return k, fmt.Errorf("read encryption configuration: %w", err)
	}
	k.transformers = slices.Collect(maps.Values(own.Transformers))
	return k, nil
}

// learn adds the keys of Secrets if kv has them. The cluster may have rotated them since.
func (k *keys) learn(kv *mvccpb.KeyValue) {
	var s secretsencryption.State
	var err error
	open := func(key secretsencryption.Key) ([]byte, error) { return key.Open(k.sealing) }
	switch string(kv.Key) {
	case encryptionKey:
		s, err = backup.DecodeDocument[secretsencryption.State](kv)
	case encryptionKey1:
		err = json.Unmarshal(kv.Value, &s)
		open = func(key secretsencryption.Key) ([]byte, error) {
			return format1.OpenWith(k.serviceAccount, "the keys of Secrets", key.Sealed, key.Name)
		}
	}
	for _, key := range s.Keys {
		err = errors.Join(err, k.add(key, open))
	}
	k.problem = cmp.Or(k.problem, err)
}

func (k *keys) add(key secretsencryption.Key, open func(secretsencryption.Key) ([]byte, error)) error {
	secret, err := open(key)
	if err != nil {
		return err
	}
	t, err := key.Transformer(secret)
	if err == nil {
		k.transformers = append(k.transformers, t)
	}
	return err
}

func (k *keys) decrypt(ctx context.Context, kv *mvccpb.KeyValue) ([]byte, error) {
	if !bytes.HasPrefix(kv.Value, []byte("k8s:enc:")) {
		return kv.Value, nil
	}
	for _, t := range k.transformers {
		if plain, _, err := t.TransformFromStorage(ctx, kv.Value, value.DefaultContext(kv.Key)); err == nil {
			return plain, nil
		}
	}
	return nil, errors.Join(errNoKey, k.problem)
}
