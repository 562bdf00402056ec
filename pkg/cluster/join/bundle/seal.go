package bundle

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"github.com/kelp-project/kelp/pkg/config"
)

const saltBytes = 16

// ErrWrongSecret reports a bundle that was changed or was encrypted with another secret.
var ErrWrongSecret = errors.New("the cluster's keys cannot be decrypted with this token")

func newSalt() []byte {
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // never fails: crypto/rand ends the process first
	return salt
}

// Seal returns the keys of this server, encrypted with a secret. It uses the salt if that has the
// right length, and a random one otherwise.
func Seal(p config.Paths, secret string, salt []byte) ([]byte, error) {
	keys, err := read(p)
	if err != nil {
		return nil, err
	}
	return keys.Seal(secret, salt)
}

// Seal is like the function Seal, for these keys.
func (k Keys) Seal(secret string, salt []byte) ([]byte, error) {
	if len(salt) != saltBytes {
		salt = newSalt()
	}
	plain, err := json.Marshal(k)
	if err != nil {
		return nil, fmt.Errorf("encode the cluster's keys: %w", err)
	}
	aead, err := newCipher(secret, salt)
	if err != nil {
		return nil, err
	}
	return aead.Seal(bytes.Clone(salt), nil, plain, salt), nil
}

// Open decrypts a bundle. It returns ErrWrongSecret if that fails.
func Open(sealed []byte, secret string) (Keys, error) { return (&Opener{secret: secret}).Open(sealed) }

// Opener decrypts bundles with a secret. Bundles with its own salt are decrypted faster, because
// their key can be derived ahead.
type Opener struct {
	Salt   []byte
	secret string
	cipher func() (cipher.AEAD, error) // for Salt
}

// NewOpener returns an Opener with a random salt.
func NewOpener(secret string) *Opener {
	salt := newSalt()
	return &Opener{Salt: salt, secret: secret, cipher: sync.OnceValues(func() (cipher.AEAD, error) { return newCipher(secret, salt) })}
}

// DeriveKey derives the key for the Opener's own salt. Open returns its error.
func (o *Opener) DeriveKey() { _, _ = o.cipher() }

// Open decrypts a bundle with any salt. It returns ErrWrongSecret if that fails.
func (o *Opener) Open(sealed []byte) (Keys, error) {
	if len(sealed) < saltBytes {
		return nil, ErrWrongSecret
	}
	salt := sealed[:saltBytes]
	derive := o.cipher
	if !bytes.Equal(salt, o.Salt) {
		derive = func() (cipher.AEAD, error) { return newCipher(o.secret, salt) }
	}
	aead, err := derive()
	if err != nil {
		return nil, err
	}
	plain, err := aead.Open(nil, nil, sealed[saltBytes:], salt)
	if err != nil {
		return nil, ErrWrongSecret
	}
	var keys Keys
	if err := json.Unmarshal(plain, &keys); err != nil {
		return nil, fmt.Errorf("decode the cluster's keys: %w", err)
	}
	return keys, nil
}

// newCipher returns a cipher that puts a random nonce before the ciphertext.
func newCipher(secret string, salt []byte) (cipher.AEAD, error) {
	if secret == "" {
		return nil, errors.New("encrypt the cluster's keys: the secret is empty")
	}
	block, err := aes.NewCipher(deriveKey(secret, salt, availableMemory))
	if err != nil {
		return nil, fmt.Errorf("create cipher: %w", err)
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil, fmt.Errorf("create cipher: %w", err)
	}
	return aead, nil
}
