package releases

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// MaxReleases limits a list, which the cluster state stores.
const MaxReleases = 500

// List has the releases of a publisher. Readers ignore fields that they do not know.
type List struct {
	// Serial grows with each signature, and Expires limits for how long an old list can hide a withdrawal.
	Serial  int64     `json:"serial"`
	Expires time.Time `json:"expires"`
	// Releases starts with the oldest version.
	Releases []Release `json:"releases"`
}

// Find returns the release with a version, or nil.
func (l List) Find(version string) *Release {
	if i := slices.IndexFunc(l.Releases, func(r Release) bool { return r.Version == version }); i >= 0 {
		return &l.Releases[i]
	}
	return nil
}

func (l List) check() error {
	if len(l.Releases) > MaxReleases {
		return fmt.Errorf("it has more than %d releases", MaxReleases)
	}
	for i, r := range l.Releases {
		if err := r.check(); err != nil {
			return err
		}
		if i > 0 && Compare(l.Releases[i-1].Version, r.Version) >= 0 {
			return fmt.Errorf("release %s is not newer than the one before it", r.Version)
		}
	}
	return nil
}

// file has a list together with its signature, so that no reader gets one without the other.
type file struct {
	List      json.RawMessage `json:"list"`
	Signature []byte          `json:"signature"`
}

// digest returns what is signed. Its prefix keeps the signature of another file from fitting, and white
// space does not count.
func (f file) digest() ([]byte, error) {
	text := bytes.NewBufferString("kelp releases\n")
	err := json.Compact(text, f.List)
	sum := sha256.Sum256(text.Bytes())
	return sum[:], err
}

// Sign returns the file of the list.
func (l List) Sign(key crypto.Signer) (_ []byte, err error) {
	if err := l.check(); err != nil {
		return nil, err
	}
	var f file
	if f.List, err = json.Marshal(l); err != nil {
		return nil, err
	}
	digest, err := f.digest()
	if err != nil {
		return nil, err
	}
	if f.Signature, err = key.Sign(rand.Reader, digest, crypto.SHA256); err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(f, "", "  ")
	return append(text, '\n'), err
}

// Keys are the public keys of a publisher.
type Keys []crypto.PublicKey

// Open returns the list in a file that one of the keys has signed. It does not look at the expiry.
func (k Keys) Open(text []byte) (l List, err error) {
	var f file
	if err := json.Unmarshal(textfile.Decode(text), &f); err != nil || f.List == nil {
		return l, errors.New("it is not a list of releases")
	}
	if digest, err := f.digest(); err != nil || !k.HaveSigned(digest, f.Signature) {
		return l, errors.New("it is not signed by a trusted key")
	}
	if err := json.Unmarshal(f.List, &l); err != nil {
		return l, err
	}
	return l, l.check()
}

// HaveSigned verifies a signature as that of openssl dgst -sha256 -sign.
func (k Keys) HaveSigned(digest, signature []byte) bool {
	return slices.ContainsFunc(k, func(key crypto.PublicKey) bool {
		switch key := key.(type) {
		case *ecdsa.PublicKey:
			return ecdsa.VerifyASN1(key, digest, signature)
		case *rsa.PublicKey:
			return rsa.VerifyPKCS1v15(key, crypto.SHA256, digest, signature) == nil
		}
		return false
	})
}
