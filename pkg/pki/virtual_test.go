package pki

import (
	"net/netip"
	"testing"
)

func TestVirtualAddressCanBeAddedWhileRunning(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t.TempDir())
	e := New(cfg)
	if err := e.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	cfg.API.VirtualAddress = netip.MustParseAddr("192.0.2.5")
	if err := e.Reissue(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	if err := e.Ensure(t.Context()); err != nil { // a later renewal keeps it
		t.Fatal(err)
	}
	address := ExternalAddress(cfg)
	if _, err := e.Export(Export{Address: address}); err != nil || address != "192.0.2.5:6443" {
		t.Errorf("kubeconfig for %s: %v", address, err)
	}
}
