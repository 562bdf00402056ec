package role

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// removeServerData deletes what only a server may have. Snapshots, manifests and images stay: they
// can be the only copy.
func removeServerData(cfg config.Config, p config.Paths, snapshotDir string) error {
	files := []string{cfg.Kubeconfig.Path}
	if last, _, err := config.Load(config.LoadOptions{File: p.LastConfig}); err == nil {
		files = append(files, last.Kubeconfig.Path)
	}
	files = slices.DeleteFunc(files, func(path string) bool { // such as /dev/null
		info, err := os.Stat(path)
		return err != nil || !info.Mode().IsRegular()
	})
	files = append(files, p.Kubeconfigs, p.CertificateBackups, p.Encryption, p.Copy, p.VersionFile, p.LastConfig, p.History, p.UnsharedAlerts)
	files = append(files, p.WorkingInputs, p.FallbackInputs, p.DeletedObjects)
	// Until the datastore is gone, the next attempt may need the keys and the configuration for a snapshot.
	if err := removeDatastore(p, snapshotDir); err != nil {
		return fmt.Errorf("delete the datastore of the former server: %w", err)
	}
	if err := errors.Join(removeKeys(cfg), remove(files...)); err != nil {
		return fmt.Errorf("delete the data of the former server: %w", err)
	}
	return remove(p.Removed)
}

// removeDatastore deletes the datastore and everything next to it, such as backup directories and the
// files of a restore. Only snapshots stay, because a user can keep them there, as k3s does.
func removeDatastore(p config.Paths, snapshotDir string) error {
	db := filepath.Dir(p.Etcd)
	keep := func(path string) bool { return contains(path, snapshotDir) || hasSnapshots(path) }
	for _, dir := range []string{p.Etcd, p.SQLite} { // they can be links to other disks
		if err := removeIn(dir, func(path string) bool { return !keep(path) }); err != nil {
			return err
		}
	}
	repositories := filepath.Join(snapshotDir, "volumes") // for a snapshot directory that is db itself
	return removeIn(db, func(path string) bool { return !keep(path) && path != repositories })
}

// contains reports whether path is dir or below it, also by way of links.
func contains(dir, path string) bool {
	resolved := func(path string) string {
		if target, err := filepath.EvalSymlinks(path); err == nil {
			return target
		}
		return filepath.Clean(path)
	}
	return strings.HasPrefix(resolved(path)+"/", resolved(dir)+"/")
}

// hasSnapshots reports whether path is a snapshot or its description, or a directory with one.
func hasSnapshots(path string) bool {
	isSnapshot := func(name string) bool { return strings.Contains(name, ".snapshot") }
	entries, _ := os.ReadDir(path) // a directory that cannot be read cannot be deleted either
	return isSnapshot(filepath.Base(path)) || slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return isSnapshot(e.Name()) })
}

// hasKeys reports whether the machine has one of the keys that servers share.
func hasKeys(p config.Paths) bool {
	private, _ := pki.ServiceAccountFiles(p)
	return atomicfile.Exists(private) || atomicfile.Exists(pki.SealingFile(p)) ||
		slices.ContainsFunc(pki.CANames, func(name string) bool { return atomicfile.Exists(pki.CAFiles(p, name).Key) })
}

// removeKeys deletes the default tokens, and all certificates and keys but the CAs that nodes trust.
func removeKeys(cfg config.Config) error {
	p := cfg.Paths()
	tokens := []string{p.TokenFile, p.AgentTokenFile, token.RestoredWithFile(p)}
	tokens = slices.DeleteFunc(tokens, func(path string) bool { return path == filepath.Clean(cfg.TokenFile) })
	if err := remove(tokens...); err != nil {
		return err
	}
	return removeIn(p.TLS, func(path string) bool {
		return !slices.ContainsFunc(pki.NodeCAs, func(name string) bool { return path == pki.CAFiles(p, name).Cert })
	})
}

// removeIn deletes the selected entries of a directory, if it exists.
func removeIn(dir string, selected func(path string) bool) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var paths []string
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); e.Name() != "lost+found" && selected(path) {
			paths = append(paths, path)
		}
	}
	return remove(paths...)
}

// remove deletes files and directories, also across a power failure. A mount point stays, empty.
func remove(paths ...string) error {
	for _, path := range paths {
		if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := os.RemoveAll(path); err != nil && !errors.Is(err, syscall.EBUSY) {
			return err
		}
		if err := atomicfile.SyncDir(filepath.Dir(path)); err != nil {
			return err
		}
	}
	return nil
}
