package backup

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/pki/format1"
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

// Decrypt reads a snapshot of any format, and does not authenticate it. If the keys of this machine do
// not decrypt it, it needs the server token, and returns the cluster's keys from the snapshot.
func (k Keyring) Decrypt(file string) (*snapshotfile.Snapshot, bundle.Keys, error) {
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

// ClusterHash returns the CA hash of the configured token or else of this server's, "" if there is none.
func (k Keyring) ClusterHash() string {
	t, given, _ := token.FromConfig(config.Config{Token: k.Token, TokenFile: k.TokenFile}) // reported when the snapshot is opened
	if !given {
		t, _, _ = token.FromConfig(config.Config{TokenFile: k.Paths.TokenFile})
	}
	return t.Hash
}

// macPurpose is the purpose of the sealing keys when they authenticate snapshots.
const macPurpose = "snapshots"

// NewSeal returns the seal for a new snapshot and the hash of the cluster's CA.
func NewSeal(p config.Paths) (seal snapshotfile.Seal, caHash string, err error) {
	sealed, caHash, err := bundle.SealWithServerToken(p)
	if err != nil {
		return seal, "", err
	}
	seal, err = SealWithoutKeys(p)
	seal.Keys = sealed
	return seal, caHash, err
}

// SealWithoutKeys returns the seal for a snapshot that leaves the cluster's keys to a file in KeysDir.
func SealWithoutKeys(p config.Paths) (seal snapshotfile.Seal, err error) {
	keys, err := os.ReadFile(pki.SealingFile(p))
	if err != nil {
		return seal, fmt.Errorf("read sealing keys: %w", err)
	}
	seal.MAC = func(sum string) ([]byte, error) { return pki.MAC(keys, macPurpose, sum) }
	all, err := passphrases(keys)
	if err != nil {
		return seal, err
	}
	seal.Passphrase = all[0]
	return seal, nil
}

// Authenticate returns an error if the snapshot was not written by a server of this cluster. A
// server verifies it with its own keys. A new machine, or a snapshot that is older than the keys,
// requires the server token, which decrypts the keys in the snapshot; Authenticate then returns
// them. Keys are those that Decrypt has returned.
func (k Keyring) Authenticate(s *snapshotfile.Snapshot, keys bundle.Keys) (bundle.Keys, error) {
	if keys != nil {
		return keys, checkMAC(s, keys.SealingKeys())
	}
	if s.Format == 1 {
		return k.authenticateFormat1(s)
	}
	own, err := ownKeys(k.Paths)
	if err != nil {
		return nil, err
	}
	invalid := checkMAC(s, own)
	if invalid == nil {
		return nil, nil
	}
	keys, err = k.keysFromToken(s, invalid)
	if err != nil {
		return nil, err
	}
	return keys, checkMAC(s, keys.SealingKeys())
}

// ownKeys returns the sealing keys of this machine, none if it is no server.
func ownKeys(p config.Paths) ([]byte, error) {
	has, err := bundle.Installed(p)
	if err != nil || !has {
		return nil, err
	}
	keys, err := os.ReadFile(pki.SealingFile(p))
	if err != nil {
		return nil, fmt.Errorf("read sealing keys: %w", err)
	}
	return keys, nil
}

// ErrNoToken is wrapped by the error for a snapshot that needs a token which is not configured.
var ErrNoToken = errors.New("pass the server token from the time of the snapshot with --token-file")

// openKeys decrypts the keys in a snapshot with the configured token. Why is the reason to need it.
func (k Keyring) openKeys(s *snapshotfile.Snapshot, why string) (bundle.Keys, error) {
	t, given, err := token.ServerFromConfig(config.Config{Token: k.Token, TokenFile: k.TokenFile})
	switch {
	case err != nil:
		return nil, err
	case !given:
		return nil, fmt.Errorf("snapshot %s: %s: %w", s.File, why, ErrNoToken)
	case t.Hash != "" && t.Hash != s.CAHash:
		return nil, fmt.Errorf("snapshot %s and the token belong to different clusters: CA hash %.12s… in the snapshot, %.12s… in the token; a snapshot from before kelp certificate rotate-ca --distrust-old needs the token of its time", s.File, s.CAHash, t.Hash)
	}
	keys, err := bundle.Open(s.Sealed, t.Secret)
	if err != nil {
		if later := laterKeys(s, t.Secret); later != nil {
			return later, nil
		}
		return nil, fmt.Errorf("snapshot %s: %w: pass the server token from the time of the snapshot with --token-file", s.File, err)
	}
	return keys, nil
}

// keysFromToken returns the keys in a snapshot that the keys of this machine do not match. On a server,
// that is only valid for a snapshot from before kelp certificate rotate-ca --distrust-old. For a newer
// one of its cluster, the error is invalid.
func (k Keyring) keysFromToken(s *snapshotfile.Snapshot, invalid error) (bundle.Keys, error) {
	if has, err := bundle.Installed(k.Paths); err != nil {
		return nil, err
	} else if !has {
		return k.openKeys(s, "this machine does not have the cluster's keys")
	}
	ca, err := pki.ClusterHash(k.Paths)
	if err != nil {
		return nil, err
	}
	have, err := pki.ReadGeneration(k.Paths)
	switch {
	case err != nil:
		return nil, err
	case ca == s.CAHash:
		return nil, invalid
	case slices.Contains(have.FormerHashes, s.CAHash):
		return k.openKeys(s, "it was made before the old CAs were distrusted, so a holder of the old keys could have modified it; to restore it anyway")
	}
	return nil, k.errOtherCluster(s, ca)
}

func (k Keyring) errOtherCluster(s *snapshotfile.Snapshot, ca string) error {
	return fmt.Errorf("snapshot %s belongs to another cluster (CA hash %.12s…, this server has %.12s…): to restore it on this machine, first run kelp-killall.sh and move %s to another directory", s.File, s.CAHash, ca, k.Paths.Membership())
}

func checkMAC(s *snapshotfile.Snapshot, keys []byte) error {
	if !pki.VerifyMAC(keys, macPurpose, s.SHA256, s.MAC) {
		return s.Invalid("is not authentic: it was modified after a server saved it")
	}
	return nil
}

// ServiceAccountKey is the name of that key in a bundle.
const ServiceAccountKey = "service-account.key"

// authenticateFormat1 returns the keys of a snapshot of format 1, with those that were added since.
// Only the keys are authenticated, by the token. They show whether a server with format 1 has
// encrypted them, so the MAC of a newer snapshot cannot simply be removed.
func (k Keyring) authenticateFormat1(s *snapshotfile.Snapshot) (bundle.Keys, error) {
	keys, err := k.openKeys(s, "it has format 1, which has no authentication code, so kelp cannot detect whether its objects were modified; to restore it anyway")
	if err != nil {
		return nil, err
	}
	if len(keys.SealingKeys()) > 0 {
		return nil, s.Invalid("is not authentic: it claims to have format 1, but a newer kelp saved its keys")
	}
	serverCA := keys[pki.ServerCA+".crt"]
	if err := k.checkOwnCluster(s, serverCA); err != nil {
		return nil, err
	}
	derived, err := format1.DeriveKeys(keys[ServiceAccountKey], serverCA)
	maps.Copy(keys, derived)
	return keys, err
}

// checkOwnCluster returns an error if this machine is a server of a cluster with another CA.
func (k Keyring) checkOwnCluster(s *snapshotfile.Snapshot, serverCA []byte) error {
	has, err := bundle.Installed(k.Paths)
	if err != nil || !has {
		return err
	}
	chain, err := pki.ParseChain(serverCA)
	if err != nil {
		return s.Invalid("has an invalid CA: %v", err)
	}
	same, err := pki.IsClusterHash(k.Paths, pki.CAHash(pki.FirstCA(chain)))
	if err != nil || same {
		return err
	}
	own, err := pki.ClusterHash(k.Paths)
	if err != nil {
		return err
	}
	return k.errOtherCluster(s, own)
}
