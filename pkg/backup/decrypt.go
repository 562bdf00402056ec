package backup

import (
	"bytes"
	"encoding/hex"
	"errors"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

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
func decrypt(cfg config.Config, file string) (*snapshotfile.Snapshot, bundle.Keys, error) {
	var header *snapshotfile.Snapshot
	s, err := snapshotfile.Open(file, func(h *snapshotfile.Snapshot) ([]string, error) {
		header = h
		own, err := ownKeys(cfg.Paths())
		if err != nil || own == nil {
			return nil, err
		}
		return passphrases(own)
	})
	if !errors.Is(err, snapshotfile.ErrWrongKey) {
		return s, nil, err
	}
	keys, err := keysFromToken(cfg, header, err)
	if err != nil {
		return nil, nil, err
	}
	s, err = snapshotfile.Open(file, func(*snapshotfile.Snapshot) ([]string, error) { return passphrases(keys.SealingKeys()) })
	return s, keys, err
}

// authenticateDecrypted is like authenticate, for the results of decrypt.
func authenticateDecrypted(cfg config.Config, s *snapshotfile.Snapshot, keys bundle.Keys) (bundle.Keys, error) {
	if keys == nil {
		return authenticate(cfg, s)
	}
	return keys, checkMAC(s, keys.SealingKeys())
}
