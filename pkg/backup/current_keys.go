package backup

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// KeysDir is the folder next to snapshots that has the cluster's keys, encrypted with its current token.
// Those inside a snapshot are encrypted with the token of its time.
const KeysDir = "cluster-keys"

// MaxKeysFile limits a file in KeysDir, in bytes.
const MaxKeysFile = 1 << 20

// KeysName returns the name of a file in KeysDir. A restored copy does not replace that of the original.
func KeysName(caHash, epoch string) string { return caHash + "-" + cmp.Or(epoch, "first") }

// laterKeys returns the newest keys next to a snapshot that the secret of a token decrypts, or nil.
func laterKeys(s *snapshotfile.Snapshot, secret string) (newest bundle.Keys) {
	if s.Format == 1 { // only the keys inside it authenticate it
		return nil
	}
	dir := filepath.Join(filepath.Dir(s.File), KeysDir)
	files, _ := os.ReadDir(dir) // it is optional
	for _, f := range files {
		if !strings.HasPrefix(f.Name(), s.CAHash+"-") {
			continue
		}
		sealed, _ := ReadRegular(filepath.Join(dir, f.Name()), MaxKeysFile) // Open fails, too
		keys, err := bundle.Open(sealed, secret)
		if err == nil && len(keys.SealingKeys()) > len(newest.SealingKeys()) { // each rotation adds one
			newest = keys
		}
	}
	return newest
}

// KeysVersion returns a text that changes with each rotation of the server token or the CAs.
func KeysVersion(p config.Paths) (string, error) {
	serverToken, tokenErr := os.ReadFile(p.TokenFile)
	keys, err := os.ReadFile(pki.SealingFile(p))
	if err := cmp.Or(tokenErr, err); err != nil {
		return "", fmt.Errorf("read the cluster's keys: %w", err)
	}
	return fmt.Sprintf("%x", sha256.Sum256(append(serverToken, keys...))), nil
}

// Open decrypts and authenticates a snapshot.
func (k Keyring) Open(file string) (*snapshotfile.Snapshot, error) {
	s, keys, err := k.Decrypt(file)
	if err == nil {
		_, err = k.Authenticate(s, keys)
	}
	return s, err
}
