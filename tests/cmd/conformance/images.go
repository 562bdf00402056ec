package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"path"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	kubernetes "k8s.io/kubernetes/test/utils/image"
	cri "sigs.k8s.io/cri-tools/pkg/framework"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// registries are the public registries of the tests.
var registries = []string{"registry.k8s.io", "k8s.gcr.io", "gcr.io"}

// image is an image of the tests.
type image struct {
	files  string // debian or busybox
	config v1.Config
}

var (
	debian  = image{"debian", v1.Config{Cmd: []string{"sh"}}}
	busybox = image{"busybox", v1.Config{Cmd: []string{"sh"}}}
	agnhost = image{"debian", v1.Config{Entrypoint: []string{"/agnhost"}, Cmd: []string{"pause"}}}
	server  = image{"debian", v1.Config{Entrypoint: []string{"/agnhost"}, Cmd: []string{"test-webserver"}}}
	nginx   = image{"debian", v1.Config{Cmd: []string{"nginx", "-g", "daemon off;"}}}
	nnp     = image{"debian", v1.Config{Cmd: []string{"nnp"}}}
	pause   = image{"debian", v1.Config{Entrypoint: []string{"/pause"}, User: "65535:65535"}}
)

// kubernetesImages are the images of Kubernetes' tests.
var kubernetesImages = map[kubernetes.ImageID]image{
	kubernetes.Agnhost: agnhost, kubernetes.AgnhostPrev: agnhost, kubernetes.Kitten: server, kubernetes.Nautilus: server,
	kubernetes.BusyBox: busybox, kubernetes.Etcd: debian, kubernetes.GlibcDnsTesting: debian, kubernetes.IpcUtils: debian,
	kubernetes.Nginx: nginx, kubernetes.NginxNew: nginx, kubernetes.Nonewprivs: nnp, kubernetes.Pause: pause,
	kubernetes.APIServer: {"debian", v1.Config{Entrypoint: []string{"/sample-apiserver"}}},
	kubernetes.NonRoot:   {"debian", v1.Config{Cmd: []string{"sh"}, User: "1234"}},
}

const (
	published = cri.DefaultRegistryE2ETestImagesPrefix
	staging   = "gcr.io/k8s-staging-cri-tools/"
)

// runtimeImages are the images of the tests of container runtimes, except for one that they expect to
// have the digest of the official image.
var runtimeImages = map[string]image{
	cri.DefaultLinuxContainerImage: busybox,
	published + "nginx:1.14-2":     nginx,
	published + "nonewprivs:1.3":   nnp,
	published + "httpd:2.4.39-4": {"debian", v1.Config{ // one test looks for its name in the log
		Cmd: []string{"sh", "-c", "echo starting httpd; exec nginx -g 'daemon off;'"},
	}},
	"registry.k8s.io/pause:3.9":                       pause,
	"k8s.gcr.io/pause:3.9":                            pause,
	staging + "hostnet-nginx-amd64:latest":            {"debian", v1.Config{Cmd: []string{"nginx", "-c", "/etc/nginx/host.conf", "-g", "daemon off;"}}},
	staging + "test-image-user-uid:latest":            as("1002"),
	staging + "test-image-user-username:latest":       as("www-data"),
	staging + "test-image-user-uid-group:latest":      as("1003:users"),
	staging + "test-image-user-username-group:latest": as("www-data:www-data"),
	staging + "test-image-predefined-group:latest":    as("1000"),
	staging + "test-image-latest:latest":              busybox,
	staging + "test-image-tag:test":                   busybox,
	staging + "test-image-tag:all":                    busybox,
	staging + "test-image-1:latest":                   busybox,
	staging + "test-image-2:latest":                   busybox,
	staging + "test-image-3:latest":                   busybox,
	staging + "test-image-tags:1":                     busybox,
	staging + "test-image-tags:2":                     busybox,
	staging + "test-image-tags:3":                     busybox,
}

func as(user string) image { return image{"busybox", v1.Config{Cmd: []string{"sh"}, User: user}} }

// serveImages serves the images of the tests in the network of the lab until stop is called, and
// makes the hosts pull them from there.
func serveImages(ctx context.Context, lab *hosts.Lab, cluster *hosts.Cluster) (stop func() error, err error) {
	listener, err := lab.Listen(ctx, "tcp", hosts.Gateway+":0")
	if err != nil {
		return nil, fmt.Errorf("serve images: %w", err)
	}
	images := &http.Server{Handler: registry.New(registry.Logger(log.New(io.Discard, "", 0)))}
	ended := make(chan error, 1)
	go func() { ended <- images.Serve(listener) }()
	stop = func() error {
		_ = images.Close() // what it returns is in ended
		if err := <-ended; !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("serve images: %w", err)
		}
		return nil
	}
	address := listener.Addr().String()
	if err := pushImages(ctx, lab, address); err != nil {
		return nil, errors.Join(err, stop())
	}
	mirrors := "mirrors:\n"
	for _, name := range registries {
		mirrors += fmt.Sprintf("  %s: {endpoint: [http://%s]}\n", name, address)
	}
	for _, h := range append(cluster.Servers, cluster.Agents...) {
		if err := h.WriteFile(ctx, "/etc/kelp/registries.yaml", mirrors); err != nil {
			return nil, errors.Join(err, stop())
		}
	}
	return stop, nil
}

func pushImages(ctx context.Context, lab *hosts.Lab, address string) error {
	bases := map[string]v1.Image{}
	for _, files := range []string{"debian", "busybox"} {
		base, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: runtime.GOARCH, RootFS: v1.RootFS{Type: "layers"}})
		if err == nil {
			base, err = withFiles(base, files)
		}
		if err != nil {
			return err
		}
		bases[files] = base
	}
	push := func(reference, label string, i image) error {
		result := bases[i.files]
		// The images kitten and nautilus have files of their own.
		if content, _, _ := strings.Cut(path.Base(reference), ":"); content == "kitten" || content == "nautilus" {
			var err error
			if result, err = withFiles(result, content); err != nil {
				return err
			}
		}
		// Programs of this module have no HTTP/2 server by default, see go.mod.
		i.config.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "GODEBUG=http2server=1"}
		i.config.Labels = map[string]string{"image": label}
		result, err := mutate.Config(result, i.config)
		if err != nil {
			return fmt.Errorf("create image %s: %w", reference, err)
		}
		_, repository, _ := strings.Cut(reference, "/")
		tag, err := name.NewTag(address+"/"+repository, name.Insecure)
		if err != nil {
			return fmt.Errorf("parse image name: %w", err)
		}
		err = remote.Write(tag, result, remote.WithTransport(&http.Transport{DialContext: lab.Dial}), remote.WithContext(ctx))
		if err != nil {
			return fmt.Errorf("push image %s: %w", reference, err)
		}
		return nil
	}
	for id, i := range kubernetesImages {
		// Two versions of an image must have different digests.
		if err := push(kubernetes.GetE2EImage(id), kubernetes.GetE2EImage(id), i); err != nil {
			return err
		}
	}
	for reference, i := range runtimeImages {
		// Tags of one repository must have the same digest.
		repository, _, _ := strings.Cut(reference, ":")
		if err := push(reference, repository, i); err != nil {
			return err
		}
	}
	return nil
}

// withFiles adds an archive that scripts/conformance has created to an image.
func withFiles(to v1.Image, archive string) (v1.Image, error) {
	layer, err := tarball.LayerFromFile(filepath.Join(built, archive+".tar"), tarball.WithCompressedCaching)
	if err == nil {
		to, err = mutate.AppendLayers(to, layer)
	}
	if err != nil {
		return nil, fmt.Errorf("add files to an image (scripts/conformance creates them): %w", err)
	}
	return to, nil
}
