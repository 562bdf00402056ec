package reload

import (
	"net/netip"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestStoppedVPNLeavesConfigurationValid(t *testing.T) {
	t.Parallel()
	file := config.Default()
	file.Network.Interface = "wg0"
	host := config.Host{Name: "one"}
	running := file
	running.Node.IPs = []netip.Addr{netip.MustParseAddr("192.0.2.1")}
	running, err := running.Complete(host)
	if err != nil {
		t.Fatal(err)
	}
	load := func(*config.Text) (config.Config, config.Origins, error) {
		cfg, err := file.Complete(host)
		return cfg, config.Origins{}.WithComputed(file, cfg), err
	}
	source := Source{File: t.TempDir() + "/config.yaml", Load: load, Origins: config.Origins{}.WithComputed(file, running)}
	r := New(Options{Source: source, Running: running})
	if _, _, changes, err := r.load(t.Context(), nil); err != nil || len(changes) > 0 {
		t.Errorf("got the changes %v, and the error %v", changes, err)
	}
	file.Network.Interface = "typo"
	if _, _, _, err := r.load(t.Context(), nil); err == nil {
		t.Error("another interface that is missing was accepted")
	}
}
