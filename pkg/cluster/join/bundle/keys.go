package bundle

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Keys are the keys that all servers of a cluster share, by their names in a bundle.
type Keys map[string][]byte

// sealingKeys is the name of the sealing keys in a bundle.
const sealingKeys = "sealing.keys"

// files returns where a server stores its cluster's keys, by their names in a bundle.
func files(p config.Paths) map[string]string {
	private, public := pki.ServiceAccountFiles(p)
	paths := map[string]string{"service-account.key": private, "service-account.pub": public, sealingKeys: pki.SealingFile(p), "token": p.TokenFile, "agent-token": p.AgentTokenFile}
	for _, name := range pki.CANames {
		f := pki.CAFiles(p, name)
		paths[name+".crt"], paths[name+".key"] = f.Cert, f.Key
	}
	return paths
}

// Installed reports whether this machine has the keys of a cluster, as only servers do.
func Installed(p config.Paths) (bool, error) {
	_, err := os.Stat(pki.CAFiles(p, pki.ServerCA).Key)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return false, fmt.Errorf("read the cluster's keys: %w", err)
	}
	return err == nil, nil
}

// read returns the keys of this server.
func read(p config.Paths) (Keys, error) {
	keys := Keys{}
	for name, path := range files(p) {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("read the cluster's keys: %w", err)
		}
		keys[name] = text
	}
	return keys, nil
}

// SealingKeys returns the content of the file with the sealing keys.
func (k Keys) SealingKeys() []byte { return k[sealingKeys] }

// Shared returns the keys without the tokens. A bundle does not say which generation they are.
func (k Keys) Shared() pki.SharedKeys {
	shared := pki.SharedKeys{
		Pairs: map[string]pki.Pair{}, Sealing: k.SealingKeys(), ServiceAccount: pki.Pair{Cert: k["service-account.pub"], Key: k["service-account.key"]},
	}
	for _, name := range pki.CANames {
		shared.Pairs[name] = pki.Pair{Cert: k[name+".crt"], Key: k[name+".key"]}
	}
	return shared
}

// Install writes the keys to a machine without any. If it fails, it can be called again.
func (k Keys) Install(p config.Paths) error {
	paths := files(p)
	for name := range paths {
		if len(k[name]) == 0 {
			return fmt.Errorf("install the cluster's keys: %s is missing", name)
		}
	}
	// Installed looks for the key of the server CA, so that comes last.
	last := pki.ServerCA + ".key"
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(paths)), func(name string) bool { return name == last })
	for _, name := range append(others, last) {
		path := paths[name]
		if err := atomicfile.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return fmt.Errorf("install the cluster's keys: %w", err)
		}
		if err := atomicfile.Write(path, k[name], 0o600); err != nil {
			return fmt.Errorf("install the cluster's keys: %w", err)
		}
	}
	return nil
}

// Remove deletes the keys from this machine, to undo Install.
func Remove(p config.Paths) error {
	if err := atomicfile.Remove(pki.CAFiles(p, pki.ServerCA).Key); err != nil { // first, because Installed looks for it
		return err
	}
	for _, path := range files(p) {
		if err := atomicfile.Remove(path); err != nil {
			return err
		}
	}
	return nil
}
