package token

import (
	"bytes"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"time"

	"golang.org/x/crypto/argon2"
)

// Record is what a cluster stores about a token, without its secret.
type Record struct {
	ID          string    `json:"id"`
	Role        Role      `json:"role"`
	Description string    `json:"description,omitempty"`
	Created     time.Time `json:"created,omitzero"`
	Expires     time.Time `json:"expires,omitzero"` // zero: never
	Once        bool      `json:"once,omitempty"`   // valid for one machine
	Node        string    `json:"node,omitempty"`   // valid only for this node name, even if another machine has the name
	Used        time.Time `json:"used,omitzero"`    // when a token with Once was used
	// Ephemeral is set if servers remove the token's machines when they are gone. It follows from the ID.
	Ephemeral bool `json:"ephemeral,omitempty"`

	secret secret
}

// secret is the part of a Record that only servers can read.
type secret struct {
	Salt []byte `json:"salt"`
	Hash []byte `json:"hash"`
	// Token is the text of a default token. Other servers write it to their files.
	Token string `json:"token,omitempty"`
}

// The errors of Check. Clients without the right secret get the same response for all of them.
var (
	ErrSecret  = errors.New("the secret is wrong")
	ErrExpired = errors.New("the token has expired")
	ErrUsed    = errors.New("the token was created with --once and has been used")
)

// The cost of hashing a secret: 8 MiB and about 10 ms. Users may choose a weak secret.
const (
	hashTime   = 1
	hashMemory = 8 << 10 // KiB
	hashBytes  = 32
	saltBytes  = 16
)

func hashSecret(secret string, salt []byte) []byte {
	return argon2.IDKey([]byte(secret), salt, hashTime, hashMemory, 1, hashBytes)
}

// with returns the record with the ID, role and secret of a token.
func (r Record) with(t Token, now time.Time) Record {
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // never fails: crypto/rand ends the process first
	r.ID, r.Role, r.Created = t.ID, t.Role, now.UTC().Truncate(time.Second)
	r.secret = secret{Salt: salt, Hash: hashSecret(t.Secret, salt)}
	if r.isDefault() {
		r.secret.Token = t.Text()
	}
	return r
}

// isDefault reports whether it is one of the two default tokens.
func (r Record) isDefault() bool { return r.ID == string(r.Role) }

// Check returns an error if the secret is wrong or the token is no longer valid. It compares the
// secrets in constant time.
func (r Record) Check(secret string, now time.Time) error {
	if subtle.ConstantTimeCompare(hashSecret(secret, r.secret.Salt), r.secret.Hash) != 1 {
		return ErrSecret
	}
	return r.Validate(now)
}

// Validate returns ErrExpired or ErrUsed if the token is no longer valid.
func (r Record) Validate(now time.Time) error {
	switch {
	case !r.Expires.IsZero() && now.After(r.Expires):
		return ErrExpired
	case r.Once && !r.Used.IsZero():
		return ErrUsed
	}
	return nil
}

// invalidSince reports whether the token had already expired or been used at a time.
func (r Record) invalidSince(at time.Time) bool {
	return !r.Expires.IsZero() && r.Expires.Before(at) || !r.Used.IsZero() && r.Used.Before(at)
}

// SameSecret reports whether two versions of a record have the same secret.
func (r Record) SameSecret(other Record) bool {
	return len(r.secret.Hash) > 0 && bytes.Equal(r.secret.Hash, other.secret.Hash)
}
