package store

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
	"github.com/kelp-project/kelp/pkg/volumes/restic/restictest"
	"github.com/kelp-project/kelp/tests/need"
)

// oldBucketURL is the folder of the fixtures.
const oldBucketURL = "s3://backups/" + formatstest.BucketFolder

// oldBucket is the bucket of an earlier release, and a new machine that recovers from it.
type oldBucket struct {
	format   int
	dir      string // has the objects as files
	cfg      config.Config
	snapshot *objects.Snapshot
}

// A machine that has only the token and the credentials gets everything back.
func TestBucketOfEveryReleaseOpens(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(4) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			b := openOldBucket(t, format)
			t.Run("objects", b.checkObjects)
			t.Run("image", b.checkImage)
			t.Run("volume", b.checkVolume)
		})
	}
}

// serveFiles returns the URL of an S3 server with the files of a directory as its objects.
func serveFiles(t *testing.T, dir string) string {
	t.Helper()
	store, files := &lockedStore{content: map[string][]byte{}}, os.DirFS(dir)
	err := fs.WalkDir(files, ".", func(key string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		store.content[key], err = fs.ReadFile(files, key)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	web := httptest.NewTLSServer(store)
	t.Cleanup(web.Close)
	return web.URL
}

// openOldBucket downloads the newest snapshot, and installs the token and the cluster's keys.
func openOldBucket(t *testing.T, format int) oldBucket {
	t.Helper()
	b := oldBucket{format: format, dir: formatstest.UnpackBucket(t, format), cfg: formatstest.Machine(t, t.TempDir())}
	b.cfg.TokenFile = formatstest.Unpack(t, format, formatstest.Server).Paths().TokenFile
	b.cfg.S3.Endpoint = serveFiles(t, b.dir)
	b.cfg.S3.SkipTLSVerify = true
	b.cfg.S3.CredentialsFile = keysFile(t)
	b.cfg.S3.Bucket = "backups"
	b.cfg.S3.Folder = formatstest.BucketFolder

	file, err := Fetch(t.Context(), OwnerOf(b.cfg), backup.KeyringOf(b.cfg), oldBucketURL)
	if err != nil {
		t.Fatal(err)
	}
	b.snapshot = recoverKeys(t, b.cfg, file)
	return b
}

// recoverKeys opens a snapshot on a new machine, and installs the token and the cluster's keys.
func recoverKeys(t *testing.T, cfg config.Config, file string) *objects.Snapshot {
	t.Helper()
	ring := backup.KeyringOf(cfg)
	snapshot, err := objects.Open(t.Context(), ring, file, "")
	if err != nil {
		t.Fatal(err)
	}
	keys, err := ring.Authenticate(snapshot.Snapshot, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := keys.Install(cfg.Paths()); err != nil {
		t.Fatal(err)
	}
	token, err := os.ReadFile(cfg.TokenFile)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(cfg.Paths().TokenFile, token, 0o600); err != nil {
		t.Fatal(err)
	}
	return snapshot
}

func (b oldBucket) checkObjects(t *testing.T) {
	if s := b.snapshot; s.Format != b.format || s.Volumes == nil || s.Volumes.Count != 1 || s.LacksVolumes() {
		t.Errorf("the snapshot has format %d and the volumes %+v", s.Format, s.Volumes)
	}
	all, err := b.snapshot.Select(t.Context(), func(objects.Ref) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range all {
		if o.Err != nil {
			t.Errorf("%+v: %v", o.Ref, o.Err)
		}
	}
	secret, err := b.snapshot.Find(t.Context(), objects.Query{Kind: "secret", Name: "precious"})
	if err != nil {
		t.Fatal(err)
	}
	got, _, _ := unstructured.NestedString(secret.Object, "data", "password")
	if got != base64.StdEncoding.EncodeToString([]byte("swordfish")) {
		t.Errorf("the Secret contains %q", got)
	}
}

func (b oldBucket) checkImage(t *testing.T) {
	images, err := backup.ImagesOf(b.snapshot.Snapshot)
	if err != nil {
		t.Fatal(err)
	}
	image, found := images.Find(formatstest.Image)
	if !found {
		t.Fatalf("the snapshot has the images %+v", images)
	}
	var manifest ocispec.Manifest
	if err := json.Unmarshal(b.readBlob(t, image.Manifests[0].Digest), &manifest); err != nil || len(manifest.Layers) != 1 {
		t.Fatalf("the manifest is %+v: %v", manifest, err)
	}
	b.readBlob(t, manifest.Config.Digest)
	b.readBlob(t, manifest.Layers[0].Digest)
}

// readBlob returns a blob of an image, which must have its digest.
func (b oldBucket) readBlob(t *testing.T, want digest.Digest) []byte {
	t.Helper()
	bucket, err := OpenBucket(t.Context(), b.cfg.S3, noAPI)
	if err != nil {
		t.Fatal(err)
	}
	blob, err := bucket.Images(b.cfg.Paths())(t.Context(), want)
	if err != nil {
		t.Fatal(err)
	}
	defer blob.Close()
	content, err := io.ReadAll(blob)
	if got := digest.FromBytes(content); err != nil || got != want {
		t.Fatalf("the blob %s has the digest %s: %v", want, got, err)
	}
	return content
}

// checkVolume finds the backup and its password in the catalog of the repository.
func (b oldBucket) checkVolume(t *testing.T) {
	need.PrivilegesIfRoot(t)
	program := restictest.Program(restictest.Shipped(t))
	stores := repository.NewStores(func(ctx context.Context) (repository.Bucket, error) { return VolumeBucket(ctx, b.cfg.S3, noAPI) })
	entries, err := catalog.New(b.cfg.Paths(), nil, stores).Read(t.Context(), repository.Location{Path: oldBucketURL})
	if err != nil || len(entries) != 1 {
		t.Fatalf("the bucket has %d repositories, want 1: %v", len(entries), err)
	}
	e, claim := entries[0], fmt.Sprint("disk-first", b.format)
	saved, found := e.Record.InSet(b.snapshot.Volumes.Name)
	if e.Err != nil || e.Record.Claim != "old/"+claim || !found {
		t.Fatalf("the catalog has %+v, want a backup for the snapshot: %v", e.Record, e.Err)
	}
	dir := filepath.Join(b.dir, formatstest.BucketFolder, repository.Folder, e.Record.Name)
	repo := restic.Repository{Program: program, URL: dir, Password: e.Password}
	target := t.TempDir()
	if err := repo.Restore(t.Context(), saved.ID, target, restic.RestoreOptions{}); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(filepath.Join(target, e.Record.Volume+"_old_"+claim, formatstest.BackedUpFile))
	if err != nil || string(got) != formatstest.BackedUp {
		t.Errorf("the restored file contains %q, want %q: %v", got, formatstest.BackedUp, err)
	}
}
