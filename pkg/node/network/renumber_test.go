package network

import (
	"net/netip"
	"os"
	"slices"
	"testing"
	"testing/fstest"
)

func TestOnlyPodsOfAnEarlierPodCIDRAreRenumbered(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{
		"10.42.2.5": {Data: []byte("current\r\neth0")}, "fd00:2::5": {Data: []byte("current\r\neth0")},
		"10.42.1.5": {Data: []byte("earlier\r\neth0")}, "fd00:1::5": {Data: []byte("earlier\r\neth0")},
		"last_reserved_ip.0": {Data: []byte("10.42.1.5")},
	}); err != nil {
		t.Fatal(err)
	}
	node := Node{PodCIDRs: []netip.Prefix{netip.MustParsePrefix("10.42.2.0/24"), netip.MustParsePrefix("fd00:2::/64")}}
	if got, err := strandedSandboxes(node, dir); err != nil || !slices.Equal(got, []string{"earlier"}) {
		t.Errorf("got %v, %v", got, err)
	}
}
