package pki

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// CANames are the names of all CAs of a cluster.
var CANames = []string{ServerCA, ClientCA, KubeletCA, RequestHeaderCA, EtcdCA}

// NodeCAs are the CAs whose certificates, without keys, every node has.
var NodeCAs = []string{ServerCA, ClientCA, KubeletCA}

// SharedKeys are the CAs and keys that all servers of a cluster share, as the content of files.
type SharedKeys struct {
	// Generation counts the rotations.
	Generation int `json:"generation"`
	// FormerHashes are earlier values of ClusterHash, whose CAs are no longer trusted.
	FormerHashes []string        `json:"former,omitempty"`
	Pairs        map[string]Pair `json:"pairs,omitempty"` // the CAs by name
	// ServiceAccount has the private key that signs service-account tokens. Its Cert contains the
	// public keys that verify them, newest first.
	ServiceAccount Pair   `json:"serviceAccount,omitzero"`
	Sealing        []byte `json:"sealing,omitempty"` // the content of SealingFile
}

type sharedFile struct {
	path    string
	content *[]byte
}

// keyFiles returns the files that do not belong to a CA.
func (k *SharedKeys) keyFiles(p config.Paths) []sharedFile {
	private, public := ServiceAccountFiles(p)
	return []sharedFile{{private, &k.ServiceAccount.Key}, {public, &k.ServiceAccount.Cert}, {SealingFile(p), &k.Sealing}}
}

// files returns all files, for writing them.
func (k *SharedKeys) files(p config.Paths) []sharedFile {
	files := k.keyFiles(p)
	for _, name := range CANames {
		ca, pair := CAFiles(p, name), k.Pairs[name]
		files = append(files, sharedFile{ca.Key, &pair.Key}, sharedFile{ca.Cert, &pair.Cert})
	}
	return files
}

const (
	// generationFile contains the generation of this server's keys.
	generationFile = "generation.json"
	// nextFile contains the keys that this server is adopting.
	nextFile = "next.json"
)

// ReadSharedKeys reads the keys of this server.
func ReadSharedKeys(p config.Paths) (k SharedKeys, err error) {
	if k, err = ReadGeneration(p); err != nil {
		return k, err
	}
	k.Pairs = map[string]Pair{}
	for _, f := range k.keyFiles(p) {
		if *f.content, err = os.ReadFile(f.path); err != nil {
			return SharedKeys{}, fmt.Errorf("read shared keys: %w", err)
		}
	}
	for _, name := range CANames {
		if k.Pairs[name], err = ReadPair(CAFiles(p, name)); err != nil {
			return SharedKeys{}, fmt.Errorf("read CA %s: %w", name, err)
		}
	}
	return k, nil
}

// ReadGeneration is like ReadSharedKeys, but returns only Generation and FormerHashes.
func ReadGeneration(p config.Paths) (k SharedKeys, err error) {
	_, err = atomicfile.ReadJSON(filepath.Join(p.TLS, generationFile), &k)
	return k, err
}

// Adopt replaces this server's CAs and keys with those of a later generation, and re-issues its
// certificates. If it is interrupted, the next Ensure completes it.
func (e *Engine) Adopt(ctx context.Context, next SharedKeys) error {
	for _, name := range CANames {
		f, err := next.Pairs[name].parse()
		if err == nil {
			err = usable(Entry{Name: name, Files: CAFiles(e.cfg.Paths(), name)}, f, e.now())
		}
		if err != nil {
			return fmt.Errorf("adopt CA %s of generation %d: %w", name, next.Generation, err)
		}
	}
	if err := e.locked(func() error { return e.startAdoption(next) }); err != nil {
		return err
	}
	return e.Ensure(ctx)
}

// startAdoption writes the new keys to nextFile, unless this server has them already.
func (e *Engine) startAdoption(next SharedKeys) error {
	have, err := ReadSharedKeys(e.cfg.Paths())
	if err != nil || have.Generation >= next.Generation {
		return err
	}
	return atomicfile.WriteJSON(filepath.Join(e.cfg.Paths().TLS, nextFile), next)
}

// adopting returns the new CA if an adoption has replaced the key of a CA, but not yet its certificate.
// That is no damage: the next Ensure completes it. Otherwise it returns what was found.
func adopting(e Entry, f Found) Found {
	if e.Usage != CA || f.Chain == nil || f.Key == nil || matches(f) {
		return f
	}
	var next SharedKeys
	if _, err := atomicfile.ReadJSON(filepath.Join(filepath.Dir(e.Files.Cert), nextFile), &next); err != nil {
		return f
	}
	complete, err := next.Pairs[e.Name].parse()
	if err != nil {
		return f
	}
	complete.Mode = f.Mode
	return complete
}

// finishAdoption moves the keys in nextFile, if it exists, to their own files.
func (e *Engine) finishAdoption() error {
	dir := e.cfg.Paths().TLS
	path := filepath.Join(dir, nextFile)
	var next SharedKeys
	if found, err := atomicfile.ReadJSON(path, &next); err != nil || !found {
		return err
	}
	for _, f := range next.files(e.cfg.Paths()) {
		if err := atomicfile.Write(f.path, *f.content, keyMode); err != nil {
			return fmt.Errorf("adopt shared keys: %w", err)
		}
	}
	generation := SharedKeys{Generation: next.Generation, FormerHashes: next.FormerHashes}
	if err := atomicfile.WriteJSON(filepath.Join(dir, generationFile), generation); err != nil {
		return err
	}
	if err := atomicfile.Remove(path); err != nil {
		return fmt.Errorf("remove new shared keys: %w", err)
	}
	return nil
}
