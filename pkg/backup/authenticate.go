package backup

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// macPurpose is the purpose of the sealing keys when they authenticate snapshots.
const macPurpose = "snapshots"

// newSeal returns the seal for a new snapshot and the hash of the cluster's CA.
func newSeal(cfg config.Config) (seal snapshotfile.Seal, caHash string, err error) {
	if seal.Keys, caHash, err = bundle.SealWithServerToken(cfg); err != nil {
		return seal, "", err
	}
	keys, err := os.ReadFile(pki.SealingFile(cfg.Paths()))
	if err != nil {
		return seal, "", fmt.Errorf("read sealing keys: %w", err)
	}
	seal.MAC = func(sum string) ([]byte, error) { return pki.MAC(keys, macPurpose, sum) }
	all, err := passphrases(keys)
	if err != nil {
		return seal, "", err
	}
	seal.Passphrase = all[0]
	return seal, caHash, nil
}

// authenticate returns an error if the snapshot was not written by a server of this cluster. A
// server verifies it with its own keys. A new machine, or a snapshot that is older than the keys,
// requires the server token, which decrypts the keys in the snapshot; authenticate then returns
// them.
func authenticate(cfg config.Config, s *snapshotfile.Snapshot) (bundle.Keys, error) {
	if s.Format == 1 {
		return authenticateFormat1(cfg, s)
	}
	own, err := ownKeys(cfg.Paths())
	if err != nil {
		return nil, err
	}
	invalid := checkMAC(s, own)
	if invalid == nil {
		return nil, nil
	}
	keys, err := keysFromToken(cfg, s, invalid)
	if err != nil {
		return nil, err
	}
	return keys, checkMAC(s, keys.SealingKeys())
}

// ownKeys returns the sealing keys of this machine, none if it is no server.
func ownKeys(p config.Paths) ([]byte, error) {
	if has, err := bundle.Installed(p); err != nil || !has {
		return nil, err
	}
	keys, err := os.ReadFile(pki.SealingFile(p))
	if err != nil {
		return nil, fmt.Errorf("read sealing keys: %w", err)
	}
	return keys, nil
}

// errNoToken is wrapped by the error for a snapshot that needs a token which is not configured.
var errNoToken = errors.New("pass the server token from the time of the snapshot with --token-file")

// openKeys decrypts the keys in a snapshot with the configured token. Why is the reason to need it.
func openKeys(cfg config.Config, s *snapshotfile.Snapshot, why string) (bundle.Keys, error) {
	t, given, err := token.ServerFromConfig(cfg)
	switch {
	case err != nil:
		return nil, err
	case !given:
		return nil, fmt.Errorf("snapshot %s: %s: %w", s.File, why, errNoToken)
	case t.Hash != "" && t.Hash != s.CAHash:
		return nil, fmt.Errorf("snapshot %s and the token belong to different clusters: CA hash %.12s… in the snapshot, %.12s… in the token", s.File, s.CAHash, t.Hash)
	}
	keys, err := bundle.Open(s.Sealed, t.Secret)
	if err != nil {
		return nil, fmt.Errorf("snapshot %s: %w: pass the server token from the time of the snapshot with --token-file", s.File, err)
	}
	return keys, nil
}

// keysFromToken returns the keys in a snapshot that the keys of this machine do not match. On a server,
// that is only valid for a snapshot from before kelp certificate rotate-ca --distrust-old. For a newer
// one of its cluster, the error is invalid.
func keysFromToken(cfg config.Config, s *snapshotfile.Snapshot, invalid error) (bundle.Keys, error) {
	if has, err := bundle.Installed(cfg.Paths()); err != nil {
		return nil, err
	} else if !has {
		return openKeys(cfg, s, "this machine does not have the cluster's keys")
	}
	ca, err := pki.ClusterHash(cfg.Paths())
	if err != nil {
		return nil, err
	}
	have, err := pki.ReadGeneration(cfg.Paths())
	switch {
	case err != nil:
		return nil, err
	case ca == s.CAHash:
		return nil, invalid
	case slices.Contains(have.FormerHashes, s.CAHash):
		return openKeys(cfg, s, "it was made before the old CAs were distrusted, so a holder of the old keys could have modified it; to restore it anyway")
	}
	return nil, errOtherCluster(cfg, s, ca)
}

func errOtherCluster(cfg config.Config, s *snapshotfile.Snapshot, ca string) error {
	return fmt.Errorf("snapshot %s belongs to another cluster (CA hash %.12s…, this server has %.12s…): to restore it on this machine, first run kelp-killall.sh and move %s to another directory", s.File, s.CAHash, ca, cfg.Paths().Membership())
}

func checkMAC(s *snapshotfile.Snapshot, keys []byte) error {
	if !pki.VerifyMAC(keys, macPurpose, s.SHA256, s.MAC) {
		return s.Invalid("is not authentic: it was modified after a server saved it")
	}
	return nil
}
