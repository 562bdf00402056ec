package backup

import (
	"errors"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

// OpenLater decrypts and authenticates a snapshot that may be newer than the one that is restored, and returns the
// sealing keys that it has used. A server trusts only its own keys. Another machine uses the keys of the restored
// snapshot, which outlast a rotation of the token, or else the token, which outlasts a rotation of the CAs.
func (k Keyring) OpenLater(file string, restored bundle.Keys) (_ *snapshotfile.Snapshot, sealingKeys []byte, err error) {
	if sealingKeys, err = ownKeys(k.Paths); err != nil {
		return nil, nil, err
	}
	isServer := sealingKeys != nil
	if !isServer {
		sealingKeys = restored.SealingKeys()
	}
	var header *snapshotfile.Snapshot
	unlock := func(h *snapshotfile.Snapshot) ([]string, error) {
		header = h
		return passphrases(sealingKeys)
	}
	s, err := snapshotfile.Open(file, unlock)
	if errors.Is(err, snapshotfile.ErrWrongKey) && !isServer {
		t, _, _ := token.FromConfig(config.Config{Token: k.Token, TokenFile: k.TokenFile}) // it has opened the restored snapshot
		var keys bundle.Keys
		if keys, err = bundle.Open(header.Sealed, t.Secret); err != nil {
			return nil, nil, err
		}
		sealingKeys = keys.SealingKeys()
		s, err = snapshotfile.Open(file, unlock)
	}
	if err != nil {
		return nil, nil, err
	}
	return s, sealingKeys, checkMAC(s, sealingKeys)
}
