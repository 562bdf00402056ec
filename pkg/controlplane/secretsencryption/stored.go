package secretsencryption

import (
	"fmt"

	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/apiserver/pkg/storage/value/encrypt/secretbox"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// Open returns the secret of a key in a snapshot with these sealing keys.
func (k Key) Open(sealingKeys []byte) ([]byte, error) {
	return state.OpenWith(sealingKeys, document, k.Name, k.Sealed)
}

// Transformer returns what decrypts the values that the API server has encrypted with the key.
func (k Key) Transformer(secret []byte) (value.Transformer, error) {
	if len(secret) != keySize {
		return nil, fmt.Errorf("key %s has %d bytes, want %d", k.Name, len(secret), keySize)
	}
	return value.NewPrefixTransformers(nil, value.PrefixTransformer{
		Prefix: []byte(prefixOf(k.Name)), Transformer: secretbox.NewSecretboxTransformer([keySize]byte(secret)),
	}), nil
}
