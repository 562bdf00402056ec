package restore

import (
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// The volumes on this machine can have newer data although no backup shows that.
func TestReportWarnsAboutNewerDataUnlessItIsRolledBack(t *testing.T) {
	t.Parallel()
	cfg, s := savedCluster(t, t.TempDir())
	for _, rollBack := range []bool{false, true} {
		m := &setup{cfg: cfg, snapshot: s, opts: Options{RollBackVolumes: rollBack}}
		writeFiles(t, map[string]string{cfg.Paths().VolumeRecovery: ""})
		if err := m.requestVolumes(t.Context(), fencing.Epoch{}); err != nil {
			t.Fatal(err)
		}
		text := m.report.String()
		if warns := strings.Contains(text, "repeat the update right after the start"); warns == rollBack {
			t.Errorf("with RollBackVolumes %v: %s", rollBack, text)
		}
	}
}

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
