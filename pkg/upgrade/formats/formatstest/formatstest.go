// Package formatstest has data that earlier releases of kelp wrote, for tests. The scenarios
// TestReleaseHasFixtures… in tests/e2e describe it, and write what the newest format lacks. Its keys belong to
// clusters that existed for a few minutes.
package formatstest

import (
	"archive/tar"
	"bytes"
	"embed"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/datadir"
)

//go:embed testdata
var fixtures embed.FS

// Formats are the formats that have fixtures: those of all earlier releases, and that of this version once it is final.
var Formats = []int{1, 2, 3, 4, 5, 6, 7, 8}

// Earlier returns the Formats from which this version migrates.
func Earlier() []int { return Formats[:datadir.Current-1] }

// Since returns the Formats from one on.
func Since(first int) []int { return Formats[slices.Index(Formats, first):] }

// The machines of a fixture.
const (
	Server = "server" // the only server, with SQLite
	Joined = "joined" // a server that joined it later, without the data of etcd
	Agent  = "agent"
)

// Files of the Server that kelp did not write there, relative to the data directory.
const (
	Snapshot     = "old.snapshot.zst"
	CreatedToken = "created-token" // the output of kelp token create
)

// What the Server has since format 3.
const (
	Image = "docker.io/library/old:1" // an imported image
	// BackedUpFile is in the backup of the only volume, and contains BackedUp.
	BackedUpFile = "file"
	BackedUp     = "precious\n"
)

// What the Server has since format 4.
const (
	// TrashedNamespace had a claim, whose volume is in the trash. Its BackedUpFile contains Trashed.
	TrashedNamespace = "gone"
	Trashed          = "deleted by mistake\n"
	// BucketFolder is the folder of the bucket with a later snapshot of the Server, its Image and a
	// backup of its volume.
	BucketFolder = "clusters/one"
)

// What the cluster has since format 5.
const (
	// CopiedClaim has its volume on the Agent, and a standby copy on the Server. Its CopiedFile contains
	// Copied. Subvolumes and snapshots are unpacked as plain directories.
	CopiedClaim = "default/data-ledger-0"
	CopiedFile  = "log"
	Copied      = "start,"
	// FailedJob is a Job in the namespace default. Its alert is open, and the webhook has received it.
	FailedJob = "report"
)

// UnpackBucket returns a directory with a file for each object of the bucket.
func UnpackBucket(t testing.TB, format int) string {
	t.Helper()
	dir := t.TempDir()
	if err := unpack(fmt.Sprintf("testdata/format%d/bucket.tar.zst", format), dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Unpack returns the configuration of a machine with a copy of its data directory.
func Unpack(t testing.TB, format int, machine string) config.Config {
	t.Helper()
	cfg := Machine(t, t.TempDir())
	if err := unpack(fmt.Sprintf("testdata/format%d/%s.tar.zst", format, machine), cfg.DataDir); err != nil {
		t.Fatal(err)
	}
	return cfg
}

// Machine returns the configuration of a machine with a data directory.
func Machine(t testing.TB, dir string) config.Config {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir, cfg.Kubeconfig.Path = dir, filepath.Join(dir, "kubeconfig.yaml")
	cfg, err := cfg.Complete(config.Host{Name: "one", IPv4: netip.MustParseAddr("192.0.2.1")})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func unpack(name, dir string) error {
	compressed, err := fixtures.ReadFile(name)
	if err != nil {
		return err
	}
	plain, err := zstd.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return err
	}
	defer plain.Close()
	for archive := tar.NewReader(plain); ; {
		head, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		path := filepath.Join(dir, head.Name)
		if head.Typeflag == tar.TypeDir {
			if err := os.MkdirAll(path, 0o700); err != nil {
				return err
			}
		}
		// With the CNI configuration, a migration would change the network of this machine.
		if head.Typeflag != tar.TypeReg || filepath.Ext(head.Name) == ".conflist" {
			continue
		}
		content, err := io.ReadAll(archive)
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, head.FileInfo().Mode()), os.Chtimes(path, head.ModTime, head.ModTime)); err != nil {
			return err
		}
	}
}
