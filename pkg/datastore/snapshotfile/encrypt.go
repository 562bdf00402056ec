package snapshotfile

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
)

// workFactor is the cost of scrypt as a power of two: a megabyte and a few milliseconds. The
// passphrase is a random key, so a higher cost would protect nothing.
const workFactor = 10

// ErrWrongKey is wrapped by the error for a snapshot that none of the passphrases decrypts.
var ErrWrongKey = errors.New("no key decrypts it")

// encrypt calls fill with a writer that encrypts.
func encrypt(to io.Writer, passphrase string, fill func(io.Writer) error) error {
	recipient, err := age.NewScryptRecipient(passphrase)
	if err != nil {
		return fmt.Errorf("encrypt: %w", err)
	}
	recipient.SetWorkFactor(workFactor)
	w, err := age.Encrypt(to, recipient)
	if err != nil {
		return fmt.Errorf("encrypt: %w", err)
	}
	return cmp.Or(fill(w), w.Close())
}

// decrypt returns the content of an age file. It can be read in parts, each of which is authenticated.
func decrypt(from io.Reader, passphrases []string) (io.Reader, error) {
	var identities []age.Identity
	for _, passphrase := range passphrases {
		identity, err := age.NewScryptIdentity(passphrase)
		if err != nil {
			return nil, err
		}
		identity.SetMaxWorkFactor(workFactor) // the file names its own, which can take gigabytes
		identities = append(identities, identity)
	}
	plain, err := age.Decrypt(from, identities...)
	if len(identities) == 0 || errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, ErrWrongKey
	}
	return plain, err
}
