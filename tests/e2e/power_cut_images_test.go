//go:build e2e

package e2e

import (
	"archive/tar"
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"log"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const containerdRoot = scenario.DataDir + "/agent/containerd"

// randomImage is the test application with two more layers of random files in /files.
type randomImage struct {
	v1.Image
	name      string // also of its pod
	checksums string // the output of the function checksums
}

func newRandomImage(t *testing.T, name string) randomImage {
	t.Helper()
	var layers []v1.Layer
	var sums []string
	for _, prefix := range []string{"a", "b"} {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		for n := range 10 {
			file, content := fmt.Sprint(prefix, n), make([]byte, 1<<20)
			rand.Read(content)
			sums = append(sums, fmt.Sprintf("%x  %s", sha256.Sum256(content), file))
			err := w.WriteHeader(&tar.Header{Name: "files/" + file, Mode: 0o644, Size: int64(len(content))})
			if err == nil {
				_, err = w.Write(content)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(archive.Bytes())), nil })
		if err != nil {
			t.Fatal(err)
		}
		layers = append(layers, layer)
	}
	image, err := mutate.AppendLayers(scenario.Env.Image, layers...)
	if err != nil {
		t.Fatal(err)
	}
	return randomImage{Image: image, name: name, checksums: strings.Join(sums, "\n")}
}

func (i randomImage) ref() string { return "registry.test/" + i.name + ":1" }

// checksums returns the command for the checksums of the files in a directory.
func checksums(dir string) string { return "sh -c 'cd " + dir + " && sha256sum *'" }

func (i randomImage) run(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.AwaitOutputWithin(t, afterCut, "kelp kubectl run "+i.name+" --image="+i.ref()+` --overrides='{"spec": {"nodeName": "`+s.Name+`"}}'`, "pod/"+i.name+" created")
}

// awaitFiles waits until the pod of the image runs with the right files.
func (i randomImage) awaitFiles(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.AwaitOutputWithin(t, afterCut, "kelp kubectl exec "+i.name+" -- "+checksums("/files"), i.checksums)
}

// serve makes the image available to a host in a registry.
func (c *powerTest) serve(t *testing.T, image randomImage) {
	t.Helper()
	url := scenario.ServeInLab(c.t, registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	tag, err := name.NewTag(strings.TrimPrefix(url, "http://")+"/"+image.name+":1", name.Insecure)
	if err == nil {
		err = remote.Write(tag, image.Image, remote.WithTransport(&http.Transport{DialContext: scenario.Env.Lab.Dial}), remote.WithContext(t.Context()))
	}
	if err != nil {
		t.Fatal(err)
	}
	c.server.MustWriteFile(t, "/etc/kelp/registries.yaml", fmt.Sprintf("mirrors: {registry.test: {endpoint: [%q]}}", url))
}

func (c *powerTest) importAndPull(t *testing.T) {
	s := c.server
	imported, pulled := newRandomImage(t, "imported"), newRandomImage(t, "pulled")
	c.serve(t, pulled)
	file := filepath.Join(t.TempDir(), "image.tar")
	err := hosts.WriteArchive(file, imported.ref(), imported.Image)
	if err == nil {
		err = s.CopyIn(t.Context(), file, archivesDir+"/image.tar")
	}
	if err != nil {
		t.Fatal(err)
	}
	const command = "kelp image import " + archivesDir + "/image.tar"
	c.begin(t, s, command)
	c.awaitMoment(t, s, "test -e /run/out", "test -e "+imageStore, printed("^status "))
	acknowledged := s.MustShell(t, "grep -cx 'status 0' /run/out || true") == "1"
	c.cut(t, s)
	if !acknowledged {
		s.AwaitOutputWithin(t, afterCut, command+" >/dev/null 2>&1", "")
	}

	// The worst moment is right after a layer is unpacked. The pull is last, so that no later sync helps it.
	c.images = []randomImage{imported, pulled}
	for _, image := range c.images {
		image.run(t, s)
		image.awaitFiles(t, s)
	}
	c.checkServer(t)
	c.cut(t, s)
	c.checkServer(t)
	if strings.Contains(s.Log(t), repairMessage) {
		t.Error("a layer was recorded before it was on the disk")
	}
}

const repairMessage = "replaced damaged files of an image"

// forgetVerifiedLayers restarts kelp with layers as an earlier release leaves them.
func forgetVerifiedLayers(t *testing.T, s *scenario.Server, snapshotter string) {
	t.Helper()
	snapshots := "kelp ctr -n k8s.io snapshots --snapshotter " + snapshotter
	s.MustShell(t, `for layer in $(`+snapshots+` ls | awk '/^sha256:/ {print $1}'); do `+snapshots+` label $layer io.kelp.intact=; done
systemctl restart kelp`)
}

// earlierDamage damages the layers of packaged, imported and pulled images while their pods run.
func (c *powerTest) earlierDamage(t *testing.T) {
	s := c.server
	const processes = "pgrep -x 'web|coredns|pause'"
	before := s.MustShell(t, processes)
	layers := "cd " + containerdRoot + "/*overlayfs/snapshots; "
	s.MustShell(t, layers+"truncate -s 0 */fs/files/a*; for file in */fs/files/b0; do dd if=/dev/zero of=$file bs=1M count=1 status=none; done")
	forgetVerifiedLayers(t, s, "overlayfs")
	c.checkServer(t)
	if after := s.MustShell(t, processes); after != before {
		t.Errorf("the processes of the pods were %q and are %q", before, after)
	}

	// A disk that ignores syncs also damages layers that were verified. A cut during an unpack can have
	// left a further, unfinished copy of a program.
	s.MustShell(t, layers+`for file in */fs/files/b0; do rm -r "${file%%/*}"; done
for file in */fs/pause */fs/coredns; do rm $file; install -m 755 /dev/null $file; done
sync -f .`)
	c.cut(t, s)
	c.checkServer(t)
}
