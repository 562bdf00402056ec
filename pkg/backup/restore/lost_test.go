package restore

import (
	"slices"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes"
)

func TestRollbackIsLimitedToTheBackupsThatTheSnapshotKnows(t *testing.T) {
	t.Parallel()
	cfg, s := savedCluster(t, t.TempDir())
	withBackup, err := survey(s)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		original original
		want     []string
	}{{withBackup, []string{"known"}}, {original{}, nil}} {
		m := &setup{cfg: cfg, snapshot: s, original: c.original, opts: Options{RollBackVolumes: true}}
		writeFiles(t, map[string]string{cfg.Paths().VolumeRecovery: ""})
		if err := m.requestVolumes(t.Context(), fencing.Epoch{}); err != nil {
			t.Fatal(err)
		}
		var r volumes.Recovery
		_, err := atomicfile.ReadJSON(cfg.Paths().VolumeRecovery, &r)
		if err != nil || r.Listed == nil || !slices.Equal(r.Listed, c.want) {
			t.Errorf("it lists %#v, want %q: %v", r.Listed, c.want, err)
		}
	}
}
