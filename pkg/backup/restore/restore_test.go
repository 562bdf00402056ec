package restore

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/version"
)

func TestRestoreAsksOnlyAboutASnapshotThatFits(t *testing.T) {
	built := version.KubernetesVersion // tests are built without one
	version.KubernetesVersion = "v1.37.2"
	t.Cleanup(func() { version.KubernetesVersion = built })
	server, s := savedCluster(t, t.TempDir())
	server.Network.ClusterCIDRs = []netip.Prefix{netip.MustParsePrefix("10.50.0.0/16")}
	opts := Options{Confirm: func() error { return errors.New("declined") }}
	for want, cfg := range map[string]config.Config{"belongs to another cluster": newServer(t), "declined": server} {
		writeFiles(t, map[string]string{cfg.Paths().SQLiteFile: ""})
		before := filesBelow(t, cfg.DataDir)
		_, err := Run(t.Context(), cfg, s.File, opts)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		after := filesBelow(t, cfg.DataDir)
		if after != before {
			t.Errorf("%s: the files changed from %q to %q", want, before, after)
		}
	}
}
