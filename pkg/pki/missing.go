package pki

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// MissingKeysError reports that a server has lost CAs or keys of its cluster. New keys could not
// decrypt the datastore, and no other machine would trust them.
type MissingKeysError struct {
	Dir   string
	Files []string // the names of the missing files; nil if all are missing
}

// Error names the files.
func (e *MissingKeysError) Error() string {
	if e.Files == nil {
		return fmt.Sprintf("the CAs and keys of this server's cluster are missing from %s; its data is not affected", e.Dir)
	}
	return fmt.Sprintf("keys of this server's cluster are missing from %s: %s; its data is not affected", e.Dir, strings.Join(e.Files, ", "))
}

// Hint says how to get the files back.
func (e *MissingKeysError) Hint() string {
	return "run systemctl restart kelp: a start takes the keys from a snapshot and keeps the current data, or says what it needs for that"
}

// CheckKeys returns a MissingKeysError if this machine is a server of a cluster, and lacks a file that
// only the first start of a cluster may create.
func CheckKeys(p config.Paths) error {
	if !hasCluster(p) {
		return nil
	}
	private, _ := ServiceAccountFiles(p)
	needed := []string{private, SealingFile(p)}
	for _, name := range CANames {
		needed = append(needed, CAFiles(p, name).Cert, CAFiles(p, name).Key)
	}
	var missing []string
	for _, file := range needed {
		if isMissing(file) {
			missing = append(missing, filepath.Base(file))
		}
	}
	switch len(missing) {
	case 0:
		return nil
	case len(needed):
		return &MissingKeysError{Dir: p.TLS}
	}
	return &MissingKeysError{Dir: p.TLS, Files: missing}
}

// hasCluster reports whether this machine has a datastore, or is a server that gets its data from others.
func hasCluster(p config.Paths) bool {
	hasDatastore := atomicfile.Exists(p.SQLiteFile) || atomicfile.Exists(filepath.Join(p.Etcd, "member")) || atomicfile.Exists(p.ExternalFile)
	isMember := atomicfile.Exists(p.ClusterFile) && atomicfile.Exists(CAFiles(p, ServerCA).Key)
	return hasDatastore || isMember
}

// isMissing is false for a file that exists and cannot be read.
func isMissing(file string) bool {
	_, err := os.Stat(file)
	return errors.Is(err, fs.ErrNotExist)
}

// BelongTo reports whether a CA hash identifies the cluster of these keys, now or in the past.
func (k SharedKeys) BelongTo(hash string) bool {
	chain, err := ParseChain(k.Pairs[ServerCA].Cert)
	if err != nil {
		return false
	}
	return slices.Contains(k.FormerHashes, hash) || TrustedCAs(chain, hash) != nil
}

// WriteMissing writes the files that this server lacks, and replaces none. If it is interrupted, it can be
// called again.
func (k SharedKeys) WriteMissing(p config.Paths) error {
	if err := makePrivateDir(p.TLS); err != nil {
		return err
	}
	if file := filepath.Join(p.TLS, generationFile); isMissing(file) && k.Generation > 0 {
		if err := atomicfile.WriteJSON(file, SharedKeys{Generation: k.Generation, FormerHashes: k.FormerHashes}); err != nil {
			return err
		}
	}
	for _, f := range k.files(p) {
		if !isMissing(f.path) {
			continue
		}
		if len(*f.content) == 0 {
			return fmt.Errorf("restore %s: the copy of the keys lacks it", f.path)
		}
		if err := atomicfile.Write(f.path, *f.content, keyMode); err != nil {
			return fmt.Errorf("restore key: %w", err)
		}
	}
	return nil
}
