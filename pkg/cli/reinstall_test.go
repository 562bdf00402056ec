package cli

import (
	"os"
	"testing"
	"testing/fstest"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestReinstallRejectsWhatCannotTakeEffect(t *testing.T) {
	t.Parallel()
	load := func(flags map[string][]string) (config.Config, config.Origins) {
		cfg, origins, err := config.Load(config.LoadOptions{NoFile: true, Flags: flags})
		if err != nil {
			t.Fatal(err)
		}
		return cfg, origins
	}
	last, lastOrigins := load(map[string][]string{"data-dir": {t.TempDir()}, "cluster-domain": {"shop.test"}, "tls-san": {"old.test"}})
	next, origins := load(map[string][]string{"node-label": {"disk=ssd"}})
	next, _ = next.KeepFixed(origins, last, lastOrigins)
	if err := checkFixedSettings(last, lastOrigins, next, origins); err != nil || next.DataDir != last.DataDir || len(next.API.TLSSANs) > 0 {
		t.Errorf("without the fixed settings: dataDir %s, api.tlsSANs %v, %v", next.DataDir, next.API.TLSSANs, err)
	}
	next.Network.ClusterDomain = "other.test"
	if err := checkFixedSettings(last, lastOrigins, next, origins); err == nil {
		t.Error("the cluster domain can be changed")
	}
	if err := os.CopyFS(last.DataDir, fstest.MapFS{"server/db/sqlite/state.db": {}}); err != nil {
		t.Fatal(err)
	}
	next.Server = "https://192.0.2.1:6443"
	if err := checkSameCluster(t.Context(), last, next, ""); err == nil {
		t.Error("a server with a cluster of its own can join another one")
	}
}
