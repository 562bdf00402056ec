package backup

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

// oldServer returns the migrated server of an earlier release, and a snapshot that the release saved.
func oldServer(t *testing.T, format int) (config.Config, *snapshotfile.Snapshot) {
	t.Helper()
	cfg := formatstest.Unpack(t, format, formatstest.Server)
	if err := formats.MigrateDirectory(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	s, _, err := KeyringOf(cfg).Decrypt(filepath.Join(cfg.DataDir, formatstest.Snapshot))
	if err != nil || s.Format != format {
		t.Fatalf("snapshot of format %d: %+v, %v", format, s, err)
	}
	return cfg, s
}

func withToken(cfg, of config.Config) config.Config {
	cfg.TokenFile = of.Paths().TokenFile
	return cfg
}

func writeAndOpen(t *testing.T, opts snapshotfile.Options) *snapshotfile.Snapshot {
	t.Helper()
	file := filepath.Join(t.TempDir(), "snapshot")
	var content bytes.Buffer
	_, err := snapshotfile.Write(t.Context(), &content, records.Source{Client: kinetest.Start(t)()}, opts)
	if err := errors.Join(err, os.WriteFile(file, content.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	s, err := snapshotfile.Open(file, snapshotfile.Passphrases(opts.Seal.Passphrase))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSnapshotsOfEveryReleaseGiveANewMachineTheKeysOfTheServer(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Formats {
		server, s := oldServer(t, format)
		fresh := withToken(machine(t), server)
		keys, err := KeyringOf(fresh).Authenticate(s, nil)
		if err == nil {
			err = keys.Install(fresh.Paths())
		}
		if err != nil {
			t.Fatalf("format %d: %v", format, err)
		}
		for _, path := range []func(config.Paths) string{pki.SealingFile, func(p config.Paths) string { return pki.CAFiles(p, pki.KubeletCA).Cert }} {
			got, _ := os.ReadFile(path(fresh.Paths()))
			if want, err := os.ReadFile(path(server.Paths())); err != nil || string(got) != string(want) {
				t.Errorf("format %d: %s differs from the server's, %v", format, path(fresh.Paths()), err)
			}
		}
	}
}

func TestSnapshotOfFormat1NeedsTheTokenOfItsCluster(t *testing.T) {
	t.Parallel()
	server, s := oldServer(t, 1)
	stranger, _ := oldServer(t, 2)
	for want, cfg := range map[string]config.Config{
		"no authentication code":     server,
		"different clusters":         withToken(server, stranger),
		"belongs to another cluster": withToken(stranger, server),
	} {
		if _, err := KeyringOf(cfg).Authenticate(s, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if _, err := KeyringOf(withToken(server, server)).Authenticate(s, nil); err != nil {
		t.Error(err)
	}
}

func TestNewerSnapshotCannotPassAsFormat1(t *testing.T) {
	t.Parallel()
	server, genuine := oldServer(t, 2)
	forged := writeAndOpen(t, snapshotfile.Options{Metadata: genuine.Metadata, Seal: snapshotfile.Seal{Keys: genuine.Sealed}, Format1: true})
	for _, cfg := range []config.Config{server, machine(t)} {
		if _, err := KeyringOf(withToken(cfg, server)).Authenticate(forged, nil); forged.Format != 1 || err == nil || !strings.Contains(err.Error(), "not authentic") {
			t.Errorf("format %d: %v", forged.Format, err)
		}
	}
}

// An older release must refuse a snapshot whose cluster state it cannot start on.
func TestSnapshotsHaveTheNumberOfTheClusterState(t *testing.T) {
	t.Parallel()
	if snapshotfile.Format != datadir.Current {
		t.Errorf("snapshots have format %d, and the cluster state has format %d", snapshotfile.Format, datadir.Current)
	}
}
