package objects

import (
	"context"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/kelp-project/kelp/pkg/config"
)

// EncryptionKey is the key in the datastore that a snapshot must contain for its Secrets to be readable.
const EncryptionKey = encryptionKey

// Decrypter decrypts the objects in the datastore of a server.
type Decrypter struct{ keys keys }

// NewDecrypter returns a Decrypter that works until ctx ends. State is the value of EncryptionKey, or nil.
// UserEncryption is as for Open.
func NewDecrypter(ctx context.Context, p config.Paths, state *mvccpb.KeyValue, userEncryption string) (Decrypter, error) {
	k, err := loadKeys(ctx, p, nil, userEncryption)
	if err == nil && state != nil {
		k.learn(state)
	}
	return Decrypter{k}, err
}

// Decrypt returns the value of a key. The zero Decrypter returns only values that are not encrypted.
func (d Decrypter) Decrypt(ctx context.Context, kv *mvccpb.KeyValue) ([]byte, error) {
	return d.keys.decrypt(ctx, kv)
}
