package pki

import (
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

// The certificate of the kubelet has the name under which the machine is registered.
func TestRegisteredNameIsKept(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	cfg.Kubeconfig.Path = cfg.DataDir + "/kubeconfig"
	h, err := DetectHost(cfg.Paths())
	if err != nil || h.Node != "" {
		t.Fatalf("before the first start the node is %q, %v", h.Node, err)
	}
	h = config.Host{Name: "web-1", IPv4: netip.MustParseAddr("192.0.2.1")}
	cfg.Node.ExternalIPs = []netip.Addr{netip.MustParseAddr("192.0.1.1")}
	first, err := cfg.Complete(h)
	if err != nil {
		t.Fatal(err)
	}
	if err := New(first).Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	if h, err = DetectHost(cfg.Paths()); err != nil || h.Node != "web-1" {
		t.Fatalf("the node is %q, %v", h.Node, err)
	}
	if !slices.Equal(h.Registered, first.Node.IPs) {
		t.Errorf("the registered addresses are %v, want %v", h.Registered, first.Node.IPs)
	}
	h.Name, h.IPv4 = "renamed", first.Node.IPs[0]
	if again, err := cfg.Complete(h); err != nil || again.Node.Name != "web-1" {
		t.Errorf("after the host was renamed, the node is %q, %v", again.Node.Name, err)
	}
	cfg.Node.Name = "other"
	if _, err := cfg.Complete(h); err == nil || !strings.Contains(err.Error(), "cannot rename node web-1 to other") {
		t.Errorf("with another name in the configuration: %v", err)
	}
	if err := os.WriteFile(FilesOf(cfg.Paths(), Kubelet).Cert, []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	if h, err = DetectHost(cfg.Paths()); err != nil || h.Node != "" {
		t.Errorf("with a damaged certificate the node is %q, %v", h.Node, err)
	}
}
