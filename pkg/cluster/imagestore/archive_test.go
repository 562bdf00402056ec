package imagestore

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

func largeDisk(string) (disk.Space, error) { return disk.Space{Total: 1e12, Free: 1e12}, nil }

func read(t *testing.T, archive []byte, opts ImportOptions) ([]imported.Image, error) {
	t.Helper()
	dir := t.TempDir()
	return Admin{disk: directory{dir, largeDisk}}.read(t.Context(), dir, bytes.NewReader(archive), opts)
}

// build returns the archive of an OCI layout with the entries that a function adds.
func build(entries func(f files) []ocispec.Descriptor) []byte {
	f := files{}
	return f.layout(entries(f)...).tar()
}

func list(entries ...ocispec.Descriptor) []ocispec.Descriptor { return entries }

func twoPlatforms(f files) []ocispec.Descriptor {
	return list(named(f.index(f.image("linux/amd64", "for amd64"), f.image("linux/arm64", "for arm64"), f.image("unknown/unknown", "attestation")), "shop:1"))
}

func TestArchivesAreRead(t *testing.T) {
	t.Parallel()
	const shop = "docker.io/library/shop:1 [linux/amd64]"
	for name, c := range map[string]struct {
		archive    []byte
		name, want string
	}{
		"old Docker":   {archive: oldDocker("layer", "shop:1").tar(), want: shop},
		"new Docker":   {archive: simple("docker.io/library/shop:1", "layer"), want: shop},
		"crane":        {archive: ofCrane(t, "shop:1"), want: shop},
		"gzip":         {archive: gzipped(simple("shop:1", "layer")), want: shop},
		"zstd":         {archive: must(zstd.NewWriter(nil)).EncodeAll(simple("shop:1", "layer"), nil), want: shop},
		"two tags":     {archive: oldDocker("layer", "shop:1", "example.com/shop").tar(), want: shop + ", example.com/shop:latest [linux/amd64]"},
		"no name":      {archive: oldDocker("layer").tar(), name: "shop:1", want: shop},
		"another name": {archive: oldDocker("layer", "a:1", "kelp.local/b:1").tar(), name: "shop:1", want: shop},
		"Podman": {want: "localhost/shop:1 [linux/amd64]", archive: build(func(f files) []ocispec.Descriptor {
			return list(referenced(f.image("linux/amd64", "layer"), "localhost/shop:1"))
		})},
		"two images": {want: "docker.io/library/db:2 [linux/amd64], " + shop, archive: build(func(f files) []ocispec.Descriptor {
			return list(named(f.image("linux/amd64", "base", "shop"), "shop:1"), named(f.image("linux/amd64", "base", "db"), "db:2"))
		})},
		"two platforms": {archive: build(twoPlatforms), want: "docker.io/library/shop:1 [linux/amd64 linux/arm64]"},
		"an entry for each platform": {want: "docker.io/library/shop:1 [linux/amd64 linux/arm/v7]", archive: build(func(f files) []ocispec.Descriptor {
			return list(named(f.image("linux/amd64", "a"), "shop:1"), named(f.image("linux/arm/v7", "b"), "shop:1"))
		})},
		"an index with absent platforms": {want: shop, archive: build(func(f files) []ocispec.Descriptor {
			return list(named(f.index(files{}.image("linux/arm64", "absent"), f.image("windows/amd64", "w"), f.image("linux/amd64", "a")), "shop:1"))
		})},
	} {
		images, err := read(t, c.archive, ImportOptions{Name: c.name, Architectures: []string{"amd64", "s390x"}})
		var got []string
		for _, image := range images {
			got = append(got, fmt.Sprint(image.Name, " ", image.Platforms()))
		}
		if err != nil || strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, %v, want %s", name, got, err, c.want)
		}
	}
}

func TestDamagedArchivesAreRejected(t *testing.T) {
	t.Parallel()
	flip := func(archive []byte, text string) []byte {
		return bytes.Replace(archive, []byte(text), []byte(strings.ToUpper(text)), 1)
	}
	good := simple("shop:1", strings.Repeat("content", 1000))
	wrongSum := gzipped(good)
	wrongSum[len(wrongSum)-6]++
	incomplete := files{}
	incomplete.layout(named(incomplete.image("linux/amd64", "content"), "shop:1"))
	delete(incomplete, "blobs/sha256/"+digest.FromString("content").Encoded())
	crane := ofCrane(t, "shop:1")
	crane[bytes.Index(crane, []byte{0x1f, 0x8b, 8})+2000]++
	for name, c := range map[string]struct {
		archive    []byte
		name, want string
	}{
		"empty":                {want: "archive is empty"},
		"short text":           {archive: []byte("Error: no such image\n"), want: "not an image archive"},
		"long text":            {archive: bytes.Repeat([]byte("<html>"), 1000), want: "not an image archive"},
		"docker export":        {archive: files{"bin/sh": "ELF"}.tar(), want: "docker export"},
		"truncated":            {archive: good[:len(good)/2+1], want: "truncated"},
		"truncated gzip":       {archive: gzipped(good)[:len(gzipped(good))-4], want: "archive is"},
		"checksum of gzip":     {archive: wrongSum, want: "damaged"},
		"layer":                {archive: flip(good, "contentcontent"), want: "damaged"},
		"missing layer":        {archive: incomplete.tar(), want: "damaged: image docker.io/library/shop:1: layer 1"},
		"one of two platforms": {archive: flip(build(twoPlatforms), "for arm64"), want: "damaged"},
		"layer of old Docker":  {archive: flip(oldDocker("content", "shop:1").tar(), "content"), want: "damaged"},
		"config of old Docker": {archive: flip(oldDocker("content", "shop:1").tar(), "rootfs"), want: "damaged"},
		"compressed layer":     {archive: crane, want: "damaged"},
		"no image":             {archive: files{}.layout().tar(), want: "contains no image"},
		"no name":              {archive: oldDocker("layer").tar(), want: "--name"},
		"only a tag":           {archive: simple("latest", "layer"), want: "--name"},
		"only an ID":           {archive: simple(digest.FromString("id").String(), "layer"), want: "--name"},
		"invalid name":         {archive: simple("Shop:1", "layer"), want: "not a valid image name"},
		"packaged name":        {archive: simple("kelp.local/pause:v1.0.0", "layer"), want: "reserved"},
		"another digest":       {archive: simple("shop@"+digest.FromString("other").String(), "layer"), want: "has the digest"},
		"one name for two images": {name: "shop:1", want: "several images", archive: build(func(f files) []ocispec.Descriptor {
			return list(f.image("linux/amd64", "a"), f.image("linux/amd64", "b"))
		})},
		"Windows": {want: `its platform is "windows/amd64"`, archive: build(func(f files) []ocispec.Descriptor {
			return list(named(f.image("windows/amd64", "a"), "shop:1"))
		})},
		"another architecture": {want: "is for linux/arm64, but the nodes have the architecture amd64", archive: build(func(f files) []ocispec.Descriptor {
			return list(named(f.image("linux/amd64", "a"), "db:1"), named(f.image("linux/arm64", "b"), "shop:1"))
		})},
	} {
		if _, err := read(t, c.archive, ImportOptions{Name: c.name, Architectures: []string{"amd64"}}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestReferencesAreFound(t *testing.T) {
	t.Parallel()
	c := Catalog{Images: must(read(t, build(twoPlatforms), ImportOptions{}))}
	index, arm := c.Images[0].Manifests[0].Digest.String(), c.Images[0].Manifests[2].Digest.String()
	for ref, want := range map[string]string{
		"shop:1": index, "docker.io/library/shop:1": index, "index.docker.io/library/shop:1": index,
		"shop@" + index: index, "shop:other@" + index: index, "shop@" + arm: arm,
		"shop": "", "shop:2": "", "example.com/shop:1": "", "other@" + index: "", "shop:1@" + digest.FromString("").String(): "", "Shop:1": "",
	} {
		got := ""
		if image, found := c.Find(ref); found {
			got = image.Target().Digest.String()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", ref, got, want)
		}
	}
}
