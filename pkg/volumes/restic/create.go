package restic

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/restic/chunker"
	//lint:ignore SA1019 restic's files are authenticated with it.
	"golang.org/x/crypto/poly1305"
	"golang.org/x/crypto/scrypt"
)

// minPassword is the length of a password from crypto/rand.Text, which has 128 random bits.
const minPassword = 26

// ConfigFile is the last file of a new repository.
const ConfigFile = "config"

// File is a file of a repository.
type File struct {
	Name    string
	Content []byte
}

// key has 32 bytes for AES, and then k and r for Poly1305-AES.
type key []byte

// The files are those of version 2 in restic's design document.
type (
	keyFile struct {
		Created time.Time `json:"created"`
		KDF     string    `json:"kdf"`
		N       int       `json:"N"`
		R       int       `json:"r"`
		P       int       `json:"p"`
		Salt    []byte    `json:"salt"`
		Data    []byte    `json:"data"` // a sealed masterKey
	}
	masterKey struct {
		Encrypt []byte `json:"encrypt"`
		MAC     macKey `json:"mac"`
	}
	macKey struct {
		K []byte `json:"k"`
		R []byte `json:"r"`
	}
	configFile struct {
		Version    int         `json:"version"`
		ID         string      `json:"id"`
		Polynomial chunker.Pol `json:"chunker_polynomial"`
	}
)

// NewFiles returns the files of a new repository, in the order in which to store them. The password must be random,
// and belong to no other repository.
//
// restic init chooses a key derivation that takes half a second at each later run, and needs two seconds to find it.
// That protects a password that a person has chosen. A random password cannot be guessed at any speed.
func NewFiles(password string) ([]File, error) {
	if len(password) < minPassword {
		return nil, errors.New("the password of a repository is too short")
	}
	stored := keyFile{Created: time.Now().UTC(), KDF: "scrypt", N: 1024, R: 8, P: 1, Salt: random(64)}
	derived, err := scrypt.Key([]byte(password), stored.Salt, stored.N, stored.R, stored.P, 64)
	if err != nil {
		return nil, fmt.Errorf("derive key: %w", err)
	}
	polynomial, err := chunker.RandomPolynomial()
	if err != nil {
		return nil, fmt.Errorf("choose polynomial: %w", err)
	}
	// If an interrupted attempt has left a key file, that file must open the repository, too.
	master, err := hkdf.Key(sha256.New, []byte(password), nil, "kelp restic master key", 64)
	if err != nil {
		return nil, fmt.Errorf("derive master key: %w", err)
	}
	if stored.Data, err = key(derived).seal(masterKey{master[:32], macKey{master[32:48], master[48:]}}); err != nil {
		return nil, err
	}
	keyText, err := json.Marshal(stored)
	if err != nil {
		return nil, err
	}
	config, err := key(master).seal(configFile{Version: 2, ID: hex.EncodeToString(random(32)), Polynomial: polynomial})
	return []File{{fmt.Sprintf("keys/%x", sha256.Sum256(keyText)), keyText}, {ConfigFile, config}}, err
}

func random(length int) []byte {
	bytes := make([]byte, length)
	_, _ = rand.Read(bytes) // it never fails
	return bytes
}

// seal returns a nonce, the JSON of a value encrypted with AES in counter mode, and its Poly1305-AES.
func (k key) seal(value any) ([]byte, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	forText, textErr := aes.NewCipher(k[:32])
	forNonce, nonceErr := aes.NewCipher(k[32:48])
	if err := errors.Join(textErr, nonceErr); err != nil {
		return nil, err
	}
	nonce := random(aes.BlockSize)
	cipher.NewCTR(forText, nonce).XORKeyStream(text, text)
	var once [32]byte
	copy(once[:16], k[48:])
	forNonce.Encrypt(once[16:], nonce)
	var mac [poly1305.TagSize]byte
	poly1305.Sum(&mac, text, &once)
	return slices.Concat(nonce, text, mac[:]), nil
}
