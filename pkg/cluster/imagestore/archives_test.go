package imagestore

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/platforms"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/opencontainers/go-digest"
	"github.com/opencontainers/image-spec/specs-go"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// files are the content of an archive by path. A content that starts with "->" is a link.
type files map[string]string

func (f files) tar() []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, path := range slices.Sorted(maps.Keys(f)) {
		if target, isLink := bytes.CutPrefix([]byte(f[path]), []byte("->")); isLink {
			must(0, w.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: path, Linkname: string(target)}))
			continue
		}
		must(0, w.WriteHeader(&tar.Header{Name: path, Size: int64(len(f[path]))}))
		must(w.Write([]byte(f[path])))
	}
	must(0, w.Close())
	return b.Bytes()
}

func gzipped(data []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	must(w.Write(data))
	must(0, w.Close())
	return b.Bytes()
}

func jsonOf(v any) string { return string(must(json.Marshal(v))) }

func configOf(platform string, layers ...string) string {
	config := ocispec.Image{Platform: platforms.MustParse(platform), RootFS: ocispec.RootFS{Type: "layers"}}
	for _, layer := range layers {
		config.RootFS.DiffIDs = append(config.RootFS.DiffIDs, digest.FromString(layer))
	}
	return jsonOf(config)
}

// oldDocker returns an archive of Docker before version 25. It links a layer that occurs twice.
func oldDocker(layer string, tags ...string) files {
	config := configOf("linux/amd64", layer, layer)
	file := digest.FromString(config).Encoded() + ".json"
	return files{
		"a1/VERSION": "1.0", "a1/json": "{}", "a1/layer.tar": layer, "b2/layer.tar": "->../a1/layer.tar", file: config, "repositories": "{}",
		"manifest.json": jsonOf([]tarball.Descriptor{{Config: file, RepoTags: tags, Layers: []string{"a1/layer.tar", "b2/layer.tar"}}}),
	}
}

// blob adds a blob to an OCI layout.
func (f files) blob(mediaType, content string) ocispec.Descriptor {
	f["blobs/sha256/"+digest.FromString(content).Encoded()] = content
	return ocispec.Descriptor{MediaType: mediaType, Digest: digest.FromString(content), Size: int64(len(content))}
}

// image adds an image to an OCI layout.
func (f files) image(platform string, layers ...string) ocispec.Descriptor {
	m := ocispec.Manifest{Versioned: specs.Versioned{SchemaVersion: 2}, Config: f.blob(ocispec.MediaTypeImageConfig, configOf(platform, layers...))}
	for _, layer := range layers {
		m.Layers = append(m.Layers, f.blob(ocispec.MediaTypeImageLayer, layer))
	}
	d, p := f.blob(ocispec.MediaTypeImageManifest, jsonOf(m)), platforms.MustParse(platform)
	d.Platform = &p
	return d
}

func indexOf(entries ...ocispec.Descriptor) string {
	return jsonOf(ocispec.Index{Versioned: specs.Versioned{SchemaVersion: 2}, Manifests: entries})
}

func (f files) index(entries ...ocispec.Descriptor) ocispec.Descriptor {
	return f.blob(ocispec.MediaTypeImageIndex, indexOf(entries...))
}

// layout completes an OCI layout.
func (f files) layout(entries ...ocispec.Descriptor) files {
	f["oci-layout"], f["index.json"] = `{"imageLayoutVersion":"1.0.0"}`, indexOf(entries...)
	return f
}

// named names an entry like Docker 25 and containerd.
func named(d ocispec.Descriptor, name string) ocispec.Descriptor {
	d.Annotations = map[string]string{images.AnnotationImageName: name, ocispec.AnnotationRefName: "tag"}
	return d
}

// referenced names an entry like Podman and skopeo.
func referenced(d ocispec.Descriptor, ref string) ocispec.Descriptor {
	d.Annotations = map[string]string{ocispec.AnnotationRefName: ref}
	return d
}

// simple returns the archive of one image for linux/amd64.
func simple(name string, layers ...string) []byte {
	f := files{}
	return f.layout(named(f.image("linux/amd64", layers...), name)).tar()
}

// ofCrane returns an archive that go-containerregistry writes, which has compressed layers.
func ofCrane(t *testing.T, tag string) []byte {
	t.Helper()
	image := must(random.Image(4096, 2))
	config := must(image.ConfigFile())
	image = must(mutate.ConfigFile(image, &v1.ConfigFile{OS: "linux", Architecture: "amd64", RootFS: config.RootFS}))
	var b bytes.Buffer
	if err := tarball.Write(must(name.NewTag(tag)), image, &b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}
