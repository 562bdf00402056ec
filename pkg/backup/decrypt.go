package backup

import (
	"bytes"
	"encoding/hex"
	"errors"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Keyring opens snapshots: with the keys of a server, or else with the server token that a user gave.
type Keyring struct {
	Paths            config.Paths
	Token, TokenFile string
}

// KeyringOf returns the keyring of a machine.
func KeyringOf(cfg config.Config) Keyring { return Keyring{cfg.Paths(), cfg.Token, cfg.TokenFile} }

// encryptionPurpose is the purpose of the sealing keys when they encrypt snapshots.
const encryptionPurpose = "snapshot encryption"

// passphrases derives a passphrase from each sealing key, the newest first. So a server reads its
// snapshots also after a rotation of the token, and the token opens them through the keys in the file.
func passphrases(sealingKeys []byte) (list []string, err error) {
	for _, key := range bytes.Fields(sealingKeys) {
		derived, err := pki.MAC(key, encryptionPurpose, "passphrase")
		if err != nil {
			return nil, err
		}
		list = append(list, hex.EncodeToString(derived))
	}
	if len(list) == 0 {
		return nil, errors.New("read sealing keys: there are none")
	}
	return list, nil
}

// decrypt reads a snapshot of any format, and does not authenticate it. If the keys of this machine do
// not decrypt it, it needs the server token, and returns the cluster's keys from the snapshot.
func (k Keyring) decrypt(file string) (*snapshotfile.Snapshot, bundle.Keys, error) {
	var header *snapshotfile.Snapshot
	s, err := snapshotfile.Open(file, func(h *snapshotfile.Snapshot) ([]string, error) {
		header = h
		own, err := ownKeys(k.Paths)
		if err != nil || own == nil {
			return nil, err
		}
		return passphrases(own)
	})
	if !errors.Is(err, snapshotfile.ErrWrongKey) {
		return s, nil, err
	}
	keys, err := k.keysFromToken(header, err)
	if err != nil {
		return nil, nil, err
	}
	s, err = snapshotfile.Open(file, func(*snapshotfile.Snapshot) ([]string, error) { return passphrases(keys.SealingKeys()) })
	return s, keys, err
}

// clusterHash returns the CA hash of the configured token or else of this server's, "" if there is none.
func (k Keyring) clusterHash() string {
	t, given, _ := token.FromConfig(config.Config{Token: k.Token, TokenFile: k.TokenFile}) // reported when the snapshot is opened
	if !given {
		t, _, _ = token.FromConfig(config.Config{TokenFile: k.Paths.TokenFile})
	}
	return t.Hash
}
