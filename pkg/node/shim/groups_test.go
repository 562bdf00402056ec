package shim

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	bootapi "github.com/containerd/containerd/api/runtime/bootstrap/v1"
	"github.com/containerd/containerd/api/types/runc/options"
	"github.com/opencontainers/runtime-spec/specs-go"

	"github.com/kelp-project/kelp/pkg/node/shim/shimclient"
)

// node has groups of three. Its shims are sockets that never respond.
type node struct {
	groups
	t     *testing.T
	shims map[group]*net.UnixListener
}

func newNode(t *testing.T) *node {
	t.Chdir(t.TempDir()) // the path of a socket must be short
	address := func(name string) (string, error) { return "unix://" + name, nil }
	return &node{t: t, groups: groups{dir: "groups", kind: "runc-", size: 3, address: address}, shims: map[group]*net.UnixListener{}}
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) start(pod string, avoid ...group) group {
	n.t.Helper()
	dir, err := filepath.Abs(pod)
	n.must(err)
	n.must(os.Mkdir(dir, 0o700))
	unlock, err := n.lock()
	n.must(err)
	defer unlock()
	g, founded, err := n.place(dir, avoid)
	n.must(err)
	if founded {
		shim, err := net.ListenUnix("unix", &net.UnixAddr{Name: g.socket()})
		n.must(err)
		shim.SetUnlinkOnClose(false)
		n.t.Cleanup(func() { shim.Close() })
		n.shims[g] = shim
	}
	return g
}

func TestPodsFillTheFullestGroup(t *testing.T) {
	n := newNode(t)
	var names []string
	for _, pod := range []string{"a", "b", "c", "d", "e"} {
		names = append(names, n.start(pod).name())
	}
	first := n.list()[0]
	first.leave("a")
	first.leave("b")
	names = append(names, n.start("f").name(), n.start("g").name())
	if want := []string{"runc-a", "runc-a", "runc-a", "runc-d", "runc-d", "runc-d", "runc-a"}; !slices.Equal(names, want) {
		t.Errorf("the groups are %v, want %v", names, want)
	}
}

func TestPodAvoidsShimsThatCannotRunIt(t *testing.T) {
	for name, change := range map[string]func(*node, group){
		"other kind": func(n *node, _ group) { n.kind = "crun-" },
		"killed":     func(n *node, g group) { n.shims[g].Close() },
		"ending": func(_ *node, g group) {
			g.leave("a")
			g.endIfEmpty()
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			first := n.start("a")
			change(n, first)
			if n.start("b") == first {
				t.Error("the pod has joined it")
			}
		})
	}
}

func TestHangingShimKeepsItsPodsAndGetsNoMore(t *testing.T) {
	n := newNode(t)
	first := n.start("a")
	n.start("b", n.hanging(t.Context())...)
	if first.size() != 1 || first.dead() {
		t.Errorf("it has %d pods, and has lost its socket: %v", first.size(), first.dead())
	}
}

func TestGroupEndsWhenItsLastBundleIsGone(t *testing.T) {
	n := newNode(t)
	g := n.start("a")
	if g.endIfEmpty() {
		t.Fatal("a group with a pod has ended")
	}
	n.must(os.Remove("a"))
	if !g.endIfEmpty() {
		t.Error("a group without pods remains")
	}
}

func TestNoPodJoinsAGroupThatEnds(t *testing.T) {
	dir := t.TempDir()
	for i := range 200 {
		g := group(filepath.Join(dir, fmt.Sprint(i)))
		if err := os.Mkdir(string(g), 0o700); err != nil {
			t.Fatal(err)
		}
		var joined, ended bool
		var both sync.WaitGroup
		both.Go(func() { joined = g.join(dir) == nil })
		both.Go(func() { ended = g.endIfEmpty() })
		both.Wait()
		if joined == ended {
			t.Fatalf("the pod has joined: %v, the group has ended: %v", joined, ended)
		}
	}
}

func TestKindDiffersByVersionRuntimeAndLimits(t *testing.T) {
	kind := func(pod, program, runtime, limits string) string {
		params := &bootapi.BootstrapParams{InstanceID: pod}
		if err := params.AddExtension(&options.Options{BinaryName: runtime}); err != nil {
			t.Fatal(err)
		}
		return kindOf(params, program, limits)
	}
	usual := kind("a", "v1/shim", "runc", "1024")
	if kind("b", "v1/shim", "runc", "1024") != usual {
		t.Error("two usual pods differ")
	}
	others := []string{kind("a", "v2/shim", "runc", "1024"), kind("a", "v1/shim", "crun", "1024"), kind("a", "v1/shim", "runc", "4096")}
	if slices.Contains(others, usual) {
		t.Errorf("%s is among %v", usual, others)
	}
}

func TestGroupOfTheUserAndOtherContainerdsAreLeftAlone(t *testing.T) {
	for _, c := range []struct {
		variable, annotation string
		want                 int
	}{{"10", typeAnnotation, 10}, {"10", groupAnnotation, 1}, {"", typeAnnotation, 1}} {
		t.Setenv(shimclient.SizeVariable, c.variable)
		b := &bundle{spec: specs.Spec{Annotations: map[string]string{c.annotation: "sandbox"}}}
		if got := groupSize(b, &bootapi.BootstrapParams{SocketDir: new("/run/s")}); got != c.want {
			t.Errorf("%+v: the size is %d", c, got)
		}
	}
}
