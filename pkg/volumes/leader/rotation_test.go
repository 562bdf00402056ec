package leader

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/rotation"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestVolumeIsRestoredAfterRotationOfCAs(t *testing.T) {
	w := newWorld(t)
	cfg := config.Default()
	cfg.DataDir = w.keys.DataDir
	cfg.Kubeconfig.Path = filepath.Join(cfg.DataDir, "kubeconfig.yaml")
	cfg, err := cfg.Complete(config.Host{Name: "server", IPv4: netip.MustParseAddr("192.0.2.1")})
	must(t, err, pki.New(cfg).Ensure(t.Context()))
	follower := &rotation.Follower{Paths: w.keys, Server: "server", Documents: w.Documents, Adopt: pki.New(cfg).Adopt, Restart: func() {}}
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "precious")
	w.backUp("first", 1)
	inSnapshot, err := w.Repositories.List(t.Context())
	oldKeys, readErr := os.ReadFile(pki.SealingFile(w.keys))
	must(t, err, readErr)
	restore := func() {
		t.Helper()
		w.write(dir, "damaged")
		must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
		w.expect("data", "agent", "precious")
	}

	_, err = rotation.Rotate(t.Context(), w.keys, w.Documents, nil, time.Now().Add(-time.Minute))
	must(t, err, follower.CatchUp(t.Context()))
	restore()
	_, err = rotation.Distrust(t.Context(), w.keys, w.Documents)
	must(t, err, follower.CatchUp(t.Context()))
	restore()

	// A snapshot from before the rotation brings back the old records, and the key that opens them.
	for _, r := range inSnapshot {
		must(t, w.Repositories.Change(t.Context(), r, func(now *repository.Record) { *now = r }))
	}
	_, _, err = w.Credentials(t.Context(), "shop/data", "")
	expectError(t, err, "decrypt password")
	must(t, pki.AddRestoredSealingKeys(w.keys, oldKeys), state.Reseal(t.Context(), w.Documents), pki.RemoveRestoredSealingKeys(w.keys))
	restore()
}
