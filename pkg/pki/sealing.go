package pki

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// SealingFile returns the path of the sealing keys. With them, servers encrypt and authenticate
// data that they store where others can access it. The file has one key per line, the newest first.
// The newest encrypts, and all of them decrypt.
func SealingFile(p config.Paths) string { return filepath.Join(p.TLS, "sealing.keys") }

// restoredSealingFile has the sealing keys of a restored snapshot, which are needed until its data
// is re-encrypted.
func restoredSealingFile(p config.Paths) string { return filepath.Join(p.TLS, "sealing-restored.keys") }

// AddRestoredSealingKeys makes SealingCipher decrypt data that was encrypted with these keys, too.
func AddRestoredSealingKeys(p config.Paths, keys []byte) error {
	return atomicfile.Write(restoredSealingFile(p), keys, keyMode)
}

// RemoveRestoredSealingKeys undoes AddRestoredSealingKeys.
func RemoveRestoredSealingKeys(p config.Paths) error {
	return atomicfile.Remove(restoredSealingFile(p))
}

// ensureSealingKey generates the first sealing key.
func ensureSealingKey(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return atomicfile.Write(path, newSealingKey(), keyMode)
}

func newSealingKey() []byte { return []byte(rand.Text() + "\n") }

// SealingCipher returns a cipher that only the servers of this cluster have. It derives a separate
// key for each purpose, and prepends a random nonce to the ciphertext.
func SealingCipher(p config.Paths, purpose string) (cipher.AEAD, error) {
	text, err := os.ReadFile(SealingFile(p))
	if err != nil {
		return nil, fmt.Errorf("read sealing keys: %w", err)
	}
	restored, err := os.ReadFile(restoredSealingFile(p))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read sealing keys: %w", err)
	}
	return newCiphers(append(text, restored...), purpose)
}

// SealingCipherOf is like SealingCipher, with the content of a SealingFile.
func SealingCipherOf(keys []byte, purpose string) (cipher.AEAD, error) {
	return newCiphers(keys, purpose)
}

// OldestSealingCipher is like SealingCipher, but encrypts with the oldest trusted key, which
// servers that missed a rotation have, too.
func OldestSealingCipher(p config.Paths, purpose string) (cipher.AEAD, error) {
	text, err := os.ReadFile(SealingFile(p))
	if err != nil {
		return nil, fmt.Errorf("read sealing keys: %w", err)
	}
	all, err := newCiphers(text, purpose)
	slices.Reverse(all)
	return all, err
}

func newCiphers(keys []byte, purpose string) (ciphers, error) {
	var all ciphers
	for _, secret := range bytes.Fields(keys) {
		key, err := derive(secret, purpose)
		if err != nil {
			return nil, err
		}
		block, err := aes.NewCipher(key)
		if err != nil {
			return nil, fmt.Errorf("create cipher: %w", err)
		}
		aead, err := cipher.NewGCMWithRandomNonce(block)
		if err != nil {
			return nil, fmt.Errorf("create cipher: %w", err)
		}
		all = append(all, aead)
	}
	if len(all) == 0 {
		return nil, errNoSealingKey
	}
	return all, nil
}

var errNoSealingKey = errors.New("no sealing key")

func derive(secret []byte, purpose string) ([]byte, error) {
	key, err := hkdf.Key(sha256.New, secret, nil, "kelp: "+purpose, 32)
	if err != nil {
		return nil, fmt.Errorf("derive key: %w", err)
	}
	return key, nil
}

// ciphers encrypts with the first cipher and decrypts with any of them.
type ciphers []cipher.AEAD

func (c ciphers) NonceSize() int { return c[0].NonceSize() }

func (c ciphers) Overhead() int { return c[0].Overhead() }

func (c ciphers) Seal(dst, nonce, plain, data []byte) []byte {
	return c[0].Seal(dst, nonce, plain, data)
}

func (c ciphers) Open(dst, nonce, sealed, data []byte) (plain []byte, err error) {
	for _, aead := range c {
		if plain, err = aead.Open(dst, nonce, sealed, data); err == nil {
			return plain, nil
		}
	}
	return nil, err
}

// MAC returns an authentication code that only servers can create. The keys are the content of
// SealingFile.
func MAC(keys []byte, purpose, message string) ([]byte, error) {
	for _, newest := range bytes.Fields(keys) {
		return macWith(newest, purpose, message)
	}
	return nil, errNoSealingKey
}

// VerifyMAC reports whether code is the MAC of the message with any of the keys.
func VerifyMAC(keys []byte, purpose, message string, code []byte) bool {
	for _, secret := range bytes.Fields(keys) {
		if want, err := macWith(secret, purpose, message); err == nil && hmac.Equal(want, code) {
			return true
		}
	}
	return false
}

func macWith(secret []byte, purpose, message string) ([]byte, error) {
	key, err := derive(secret, purpose)
	if err != nil {
		return nil, err
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(message))
	return mac.Sum(nil), nil
}
