package links

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/containerd/containerd/v2/pkg/sys"

	"github.com/kelp-project/kelp/pkg/config"
)

const network = `{"name": "kelp"}`

type host struct {
	*Links
	t *testing.T
}

// newHost returns a directory with the files and sockets of a running kelp.
func newHost(t *testing.T) host {
	t.Parallel()
	root, err := os.MkdirTemp("", "links") // the paths of sockets must be short
	h := host{&Links{root: root, network: true}, t}
	h.must(err)
	t.Cleanup(func() { h.must(os.RemoveAll(root)) })
	h.paths = config.Config{DataDir: h.at("data")}.Paths()
	h.paths.ContainerdState = h.at("run/kelp")
	h.write("data/agent/cni/net.d/"+conflist, network)
	h.write("data/bin/cni/"+ownPlugin, "plugins")
	for _, name := range []string{"portmap", "bridge"} {
		h.must(os.Symlink(ownPlugin, h.at("data/bin/cni", name)))
	}
	h.listen("run/kelp/containerd.sock")
	h.listen("run/kelp/nri.sock")
	return h
}

func (h host) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h host) write(path, text string) {
	h.must(os.MkdirAll(filepath.Dir(h.at(path)), 0o755))
	h.must(os.WriteFile(h.at(path), []byte(text), 0o600))
}

// listen creates a socket as containerd does.
func (h host) listen(path string) {
	l, err := sys.GetLocalListener(h.at(path), os.Getuid(), os.Getgid())
	h.must(err)
	h.t.Cleanup(func() { _ = l.Close() })
}

func (h host) want(path, text string) {
	h.t.Helper()
	if got, err := os.ReadFile(h.at(path)); string(got) != text {
		h.t.Errorf("%s has %q, %v; want %q", path, got, err, text)
	}
}

func (h host) wantUpdateError(text string) {
	h.t.Helper()
	if err := h.update(); err == nil || !strings.Contains(err.Error(), text) {
		h.t.Errorf("got %v, want an error with %q", err, text)
	}
}

func TestUsualPathsWorkInPodsThatMountOnlyTheirDirectory(t *testing.T) {
	h := newHost(t)
	h.must(os.MkdirAll(h.at(CNIConf), 0o755))
	h.must(h.update())
	h.want(CNIConf+"/"+conflist, network)
	h.must(os.RemoveAll(h.paths.DataDir))
	h.must(os.RemoveAll(h.paths.ContainerdState))
	h.want(CNIBin+"/portmap", "plugins")
	for _, socket := range []string{ContainerdSocket, NRISocket} {
		conn, err := net.Dial("unix", h.at(socket))
		h.must(err)
		h.must(conn.Close())
	}
}

func TestLinksFollowACrashAndAnUpgrade(t *testing.T) {
	h := newHost(t)
	h.must(h.update())
	h.listen("run/kelp/containerd.sock")
	h.write("data/bin/cni/"+ownPlugin, "newer plugins")
	h.must((&Links{root: h.root, paths: h.paths, network: true}).update())
	h.want(CNIBin+"/portmap", "newer plugins")
	if !sameFile(h.at(ContainerdSocket), h.at("run/kelp/containerd.sock")) {
		t.Error("the link leads to the old socket")
	}
}

func TestFilesOfOtherSoftwareStay(t *testing.T) {
	h := newHost(t)
	h.write(CNIConf+"/87-podman.conflist", "podman")
	h.write(CNIBin+"/bridge", "theirs")
	h.wantUpdateError("add-ons need the path " + h.paths.CNIConf)
	h.want(CNIConf+"/87-podman.conflist", "podman")
	h.want(CNIConf+"/"+conflist, "")
	h.want(CNIBin+"/bridge", "theirs")
}

func TestLaterContainerdKeepsItsSocket(t *testing.T) {
	h := newHost(t)
	h.must(h.update())
	h.listen(ContainerdSocket)
	h.wantUpdateError(ContainerdSocket)
	h.must(h.sockets(false))
	if !exists(h.at(ContainerdSocket)) || !exists(h.at("run/kelp/containerd.sock")) {
		t.Error("a socket was removed")
	}
}

func TestLaterDockerFindsNoSocket(t *testing.T) {
	h := newHost(t)
	h.must(h.update())
	h.write("usr/bin/dockerd", "")
	h.must(h.update())
	if exists(h.at(ContainerdSocket)) || exists(h.at(NRISocket)) {
		t.Error("dockerd would use kelp's containerd")
	}
}

func TestEmptyDirectoryOfAnotherContainerdStays(t *testing.T) {
	h := newHost(t)
	h.write("usr/bin/containerd", "")
	h.must(os.MkdirAll(h.at(CNIConf), 0o755))
	h.wantUpdateError(CNIConf)
}

func TestOnlyANetworkThatReplacesKelpsIsAProblem(t *testing.T) {
	h := newHost(t)
	h.must(h.update())
	for _, c := range []struct {
		file, text string
		ready      bool
	}{{"87-podman.conflist", "{}", true}, {"10-containerd-net.conflist", "{}", false}, {"00-multus.conf", `{"type": "multus"}`, true}} {
		h.write(CNIConf+"/"+c.file, c.text)
		err := h.update()
		h.failure.Store(&err)
		if err := h.Ready(t.Context()); (err == nil) != c.ready {
			t.Errorf("with %s: %v", c.file, err)
		}
	}
}

func TestOwnCNIPluginDoesNotFindKelpsNetwork(t *testing.T) {
	h := newHost(t)
	h.must(h.update())
	h.write(CNIConf+"/20-mine.conflist", "mine")
	h.network = false
	h.must(h.Release())
	h.want(CNIConf+"/"+conflist, "")
	h.want(CNIConf+"/20-mine.conflist", "mine")
}

func TestRuntimeOfTheHostGetsTheNetwork(t *testing.T) {
	h := newHost(t)
	h.external = true
	h.must(h.update())
	h.want(CNIConf+"/"+conflist, network)
	h.write(CNIConf+"/"+conflist, network+" chained")
	h.must(h.update())
	h.want(CNIConf+"/"+conflist, network+" chained")
	h.write(CNIConf+"/10-crio-bridge.conflist", "{}")
	h.wantUpdateError("10-crio-bridge.conflist instead of kelp's network")
	h.external = false
	h.wantUpdateError(CNIConf)
	h.want(CNIConf+"/"+conflist, "")
}
