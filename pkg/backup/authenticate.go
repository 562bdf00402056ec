package backup

import (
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
	has, err := bundle.Installed(cfg.Paths())
	if err != nil {
		return nil, err
	}
	if has {
		older, err := authenticateOwn(cfg, s)
		if !older {
			return nil, err
		}
		if _, given, _ := token.ServerFromConfig(cfg); !given {
			return nil, err
		}
	}
	keys, err := openKeys(cfg, s, "this machine does not have the cluster's keys")
	if err != nil {
		return nil, err
	}
	return keys, checkMAC(s, keys.SealingKeys())
}

// openKeys decrypts the keys in a snapshot with the configured token. Why is the reason to need it.
func openKeys(cfg config.Config, s *snapshotfile.Snapshot, why string) (bundle.Keys, error) {
	t, given, err := token.ServerFromConfig(cfg)
	switch {
	case err != nil:
		return nil, err
	case !given:
		return nil, fmt.Errorf("snapshot %s: %s: pass the server token from the time of the snapshot with --token-file", s.File, why)
	case t.Hash != "" && t.Hash != s.CAHash:
		return nil, fmt.Errorf("snapshot %s and the token belong to different clusters: CA hash %.12s… in the snapshot, %.12s… in the token", s.File, s.CAHash, t.Hash)
	}
	keys, err := bundle.Open(s.Sealed, t.Secret)
	if err != nil {
		return nil, fmt.Errorf("snapshot %s: %w: pass the server token from the time of the snapshot with --token-file", s.File, err)
	}
	return keys, nil
}

// authenticateOwn verifies a snapshot with this server's keys. Older reports whether the snapshot
// was made before kelp certificate rotate-ca --distrust-old replaced the keys.
func authenticateOwn(cfg config.Config, s *snapshotfile.Snapshot) (older bool, err error) {
	keys, err := os.ReadFile(pki.SealingFile(cfg.Paths()))
	if err != nil {
		return false, fmt.Errorf("read sealing keys: %w", err)
	}
	invalid := checkMAC(s, keys)
	if invalid == nil {
		return false, nil
	}
	ca, err := pki.ClusterHash(cfg.Paths())
	if err != nil {
		return false, err
	}
	have, err := pki.ReadGeneration(cfg.Paths())
	switch {
	case err != nil:
		return false, err
	case ca == s.CAHash:
		return false, invalid
	case slices.Contains(have.FormerHashes, s.CAHash):
		return true, fmt.Errorf("snapshot %s was made before the old CAs were distrusted, so a holder of the old keys could have modified it: to restore it anyway, pass the server token from the time of the snapshot with --token-file", s.File)
	}
	return false, errOtherCluster(cfg, s, ca)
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
