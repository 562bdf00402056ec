package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/standby/primary"
	"github.com/kelp-project/kelp/pkg/volumes/standby/replica"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// A server lets the source of a move expire if the target shows the volume on a disk that is not read-only.
func TestDeadDiskWithoutPairsIsReportedAndConfirmsNoVolume(t *testing.T) {
	t.Parallel()
	const name = "pvc-01234567-89ab-cdef-0123-456789abcdef_shop_data"
	node := task{Machine: Machine{Paths: config.Config{DataDir: t.TempDir()}.Paths()}}
	dir := node.Paths.LocalStorage
	node.Sources = primary.New(primary.Machine{Storage: dir, Cgroups: t.TempDir(), Holds: t.TempDir()})
	node.Replicas = replica.NewStore(dir, standby.Uptime)
	record := volumedir.DiskRecord{MountPoint: dir, Vanished: "sdb", Uncovered: []string{name}}
	must(t, os.MkdirAll(filepath.Join(dir, name), 0o777), node.storage().Mark(name), node.storage().SetDiskRecord(record))

	tracker := health.NewTracker("standby")
	ctx, stop := context.WithCancel(tracker.Context(t.Context()))
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { _ = node.Sources.Run(ctx) }) // ends with ctx
	must(t, poll.Until(ctx, time.Minute, func(context.Context) error {
		if found := tracker.Problems(); len(found) != 1 || found[0].Code != health.VolumeDiskDead {
			return errors.New("the disk is not reported as dead")
		}
		return nil
	}))

	var survey standby.Survey
	must(t, node.surveyStandbys(t.Context(), &survey))
	if _, shown := survey.Volumes[name]; shown && !survey.ReadOnly {
		t.Errorf("the survey confirms the volume: %+v", survey)
	}
}
