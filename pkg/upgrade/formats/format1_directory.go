package formats

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/manifests"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/pki/format1"
)

func isServer(p config.Paths) bool { return atomicfile.Exists(pki.CAFiles(p, pki.ServerCA).Key) }

// lacksKeysOfFormat2 reports whether this is a server with format 1 whose migration has not begun,
// or was interrupted.
func lacksKeysOfFormat2(p config.Paths) bool {
	return datadir.IsFormat1(p) && isServer(p) && !atomicfile.Exists(pki.SealingFile(p))
}

func migrateDirectory1(ctx context.Context, cfg config.Config) error {
	p := cfg.Paths()
	if err := errors.Join(finishRotation1(p), migrateServers1(cfg)); err != nil {
		return err
	}
	if lacksKeysOfFormat2(p) {
		log.G(ctx).WithField("path", p.DataDir).Info("migrating data directory of format 1")
		// Only before the keys exist: afterwards, the files with these names are the packaged ones.
		if err := renameReserved(ctx, p.Manifests); err != nil {
			return err
		}
		if err := writeDerivedKeys(p); err != nil {
			return err
		}
	}
	// Until kelp replaces this file, pods would start on a bridge, where network policies do not apply.
	return atomicfile.Remove(filepath.Join(p.CNIConf, "10-kelp.conflist"))
}

// finishRotation1 installs the CAs of a rotation that was interrupted. Format 2 has the same file,
// with more keys in it.
func finishRotation1(p config.Paths) error {
	file := filepath.Join(p.TLS, "next.json")
	var next pki.SharedKeys
	if found, err := atomicfile.ReadJSON(file, &next); err != nil || !found || len(next.Sealing) > 0 {
		return err
	}
	for name, pair := range next.Pairs {
		ca := pki.CAFiles(p, name)
		if err := errors.Join(atomicfile.Write(ca.Key, pair.Key, 0o600), atomicfile.Write(ca.Cert, pair.Cert, 0o600)); err != nil {
			return err
		}
	}
	if err := atomicfile.WriteJSON(filepath.Join(p.TLS, "generation.json"), pki.SharedKeys{Generation: next.Generation}); err != nil {
		return err
	}
	return atomicfile.Remove(file)
}

func writeDerivedKeys(p config.Paths) error {
	private, _ := pki.ServiceAccountFiles(p)
	serviceAccount, err := os.ReadFile(private)
	serverCA, caErr := os.ReadFile(pki.CAFiles(p, pki.ServerCA).Cert)
	if err := errors.Join(err, caErr); err != nil {
		return fmt.Errorf("read the cluster's keys: %w", err)
	}
	keys, err := format1.DeriveKeys(serviceAccount, serverCA)
	if err != nil {
		return err
	}
	for _, name := range format1.LaterKeys {
		if err := atomicfile.Write(filepath.Join(p.TLS, name), keys[name], 0o600); err != nil {
			return err
		}
	}
	return nil
}

// packaged1 are the packaged manifests of format 1.
var packaged1 = []string{"addons-crd.yaml", "coredns.yaml", "local-storage.yaml", "metrics-server.yaml", "runtimes.yaml", "snapshots-crd.yaml", "upgrades-crd.yaml"}

// reservedSince1 returns the names of packaged manifests that a user could give to a file in format 1.
func reservedSince1() []string {
	names, _ := fs.Glob(manifests.FS, "*") // the pattern is valid
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(packaged1, name) })
}

// renameReserved renames the user's manifests that a packaged one would replace.
func renameReserved(ctx context.Context, dir string) error {
	for _, name := range reservedSince1() {
		if _, err := os.Lstat(filepath.Join(dir, name)); errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return fmt.Errorf("rename manifest: %w", err)
		}
		to := "user-" + name
		for atomicfile.Exists(filepath.Join(dir, to)) {
			to = "user-" + to
		}
		for _, suffix := range []string{".skip", ""} {
			if err := os.Rename(filepath.Join(dir, name+suffix), filepath.Join(dir, to+suffix)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("rename manifest: %w", err)
			}
		}
		if err := atomicfile.SyncDir(dir); err != nil {
			return err
		}
		log.G(ctx).WithField("name", name).WithField("path", filepath.Join(dir, to)).Warn("renamed manifest, because a packaged one has its name now")
	}
	return nil
}

func cleanDirectory1(p config.Paths) error {
	agent := filepath.Dir(p.ClusterFile)
	obsolete := append(serverFiles1(p), filepath.Join(agent, "node-secret"), filepath.Join(p.TLS, "server-ca-signing.crt"))
	for _, name := range []string{"proxy", "network"} {
		obsolete = append(obsolete, filepath.Join(p.AgentKubeconfigs, name+".kubeconfig"), filepath.Join(p.AgentTLS, name+".key"), filepath.Join(p.AgentTLS, name+".crt"))
	}
	for _, path := range obsolete { // the file of datadir.IsFormat1 is the last one
		if err := atomicfile.Remove(path); err != nil {
			return err
		}
	}
	return nil
}
