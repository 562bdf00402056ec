package leader

import (
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/tests/need"
)

// backUpUnrecorded creates a set while the node can read the history of a volume, but cannot replace it.
func (w *world) backUpUnrecorded(name, dir string) {
	need.Privileges(w.t)
	file := filepath.Join(filepath.Dir(dir), volumedir.VolumeOf(filepath.Base(dir))+".stamp")
	must(w.t, unix.Mount(file, file, "", unix.MS_BIND, ""))
	defer func() { must(w.t, unix.Unmount(file, unix.MNT_DETACH)) }()
	w.backUp(name, 1)
}

// backUpElsewhere creates a set in a new directory, and changes the record of its repository.
func (w *world) backUpElsewhere(name string, change func(*repository.Record)) {
	ctx := w.t.Context()
	at := repository.Location{Server: "server", Path: w.t.TempDir()}
	_, err := w.Backup(ctx, operation.BackupRequest{Name: name, To: at, StartOver: true}, nil)
	must(w.t, err)
	all, err := w.Repositories.List(ctx)
	must(w.t, err)
	for _, r := range all {
		if r.Location.Same(at) {
			must(w.t, w.Repositories.Change(ctx, r, change))
		}
	}
}

func TestDiskThatCannotRecordItsHistoryCausesNoWarning(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "data")
	w.backUp("monday", 1)
	w.backUpUnrecorded("tuesday", dir)
	w.expectProblems()
	w.backUp("wednesday", 1)
	w.expireSets("monday", "tuesday")
	w.expectBackups("data", "wednesday")
}

func TestDiskThatGoesBackIsNoticedAlthoughItIsFull(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "monday")
	w.backUp("monday", 1)
	goBack := w.saveDirectory(dir)
	w.write(dir, "tuesday")
	w.backUp("tuesday", 1)
	goBack()
	w.backUpUnrecorded("wednesday", dir)
	w.expireSets("monday", "tuesday")
	w.expectBackups("data", "wednesday", "tuesday")
	w.expectProblems("warning standby-diverged")
}

func TestStandbyCopyBeatsEarlierBackupThatItsDiskHasNotRecorded(t *testing.T) {
	w, dir := newPairWorld(t, "saved")
	w.backUp("first", 1)
	w.backUpUnrecorded("second", dir)
	w.write(dir, "later")
	w.copyToStandby()
	w.evict("agent")
	results, err := w.RestoreLost(t.Context(), planning.RescueRequest{}, nil)
	must(t, err, results[0].Err)
	w.expect("data", "server", "later")
}

func TestRestoredBackupWarnsAgainIfDiskGoesBackAgain(t *testing.T) {
	w := newRevertedWorld(t)
	dir := w.expect("data", "agent", "monday")
	goBack := w.saveDirectory(dir)
	w.restoreSet("tuesday")
	goBack()
	w.backUp("friday", 1)
	w.expectProblems("warning standby-diverged")
	w.deleteClaim("data", dir)
	w.expireSets("thursday", "friday")
	w.expectBackups("data", "tuesday")
}

func TestRestoreReleasesNoDivergedBackupThroughSourceOfMove(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "monday")
	w.backUp("monday", 1)
	goBack := w.saveDirectory(dir)
	w.write(dir, "tuesday")
	w.backUp("tuesday", 1)
	must(t, w.Move(t.Context(), "shop/data", "server", nil).Err)
	must(t, w.Move(t.Context(), "shop/data", "agent", nil).Err)
	goBack()
	w.backUp("wednesday", 1)
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", Snapshot: "monday", Prefer: copies.PreferBackup}, nil).Err)
	w.backUp("thursday", 1)
	w.expireSets("monday", "tuesday", "wednesday")
	w.expectBackups("data", "thursday", "tuesday")
}

func TestRemovedServerReleasesOnlyItsOwnBackups(t *testing.T) {
	for name, goesBack := range map[string]bool{"the disk goes back": true, "the data is restored": false} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.lead(fencing.Epoch{})
			dir := w.provision("data", "agent", "monday")
			w.backUp("monday", 1)
			goBack := w.saveDirectory(dir)
			w.write(dir, "tuesday")
			w.backUp("tuesday", 1)
			w.backUpElsewhere("wednesday", func(r *repository.Record) { r.Location = repository.Location{Server: "removed", Path: t.TempDir()} })
			if goesBack {
				goBack()
				must(t, w.Move(t.Context(), "shop/data", "server", nil).Err)
			} else {
				w.evict("agent")
				results, err := w.RestoreLost(t.Context(), planning.RescueRequest{}, nil)
				must(t, err, results[0].Err)
			}
			w.backUp("thursday", 1)
			w.expireSets("monday", "tuesday", "wednesday")
			if goesBack {
				w.expectBackups("data", "thursday", "tuesday")
				w.expectProblems("warning standby-diverged")
			} else {
				w.expectBackups("data", "thursday")
				w.expectProblems()
			}
		})
	}
}

// During an upgrade, each leader stores the backups on its own disk.
func TestBackupOfLeaderOfFormat6FollowsStampedBackup(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "monday")
	w.backUp("monday", 1)
	w.write(dir, "tuesday")
	w.backUpElsewhere("tuesday", func(r *repository.Record) { r.Backups[0].Stamp = nil })
	w.expectProblems()
	w.expireSets("monday", "tuesday")
	w.expectBackups("data", "tuesday")
}

func TestStampedBackupFollowsBackupOfFormat6WithLaterDate(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "data")
	w.backUpElsewhere("monday", func(r *repository.Record) {
		r.Backups[0].Stamp = nil
		r.Backups[0].Time = time.Now().AddDate(1, 0, 0)
	})
	w.backUp("tuesday", 1)
	w.expireSets("monday", "tuesday")
	w.expectBackups("data", "tuesday")
}

// The release of the directory records its history, and would erase the event of an earlier backup.
func TestBackupWaitsForPostponedRelease(t *testing.T) {
	w := newWorld(t)
	w.provision("data", "agent", "data")
	op := operation.NewTransfer(operation.Move, w.transferTo("shop/data", "agent"))
	op.Transfer.Step = operation.StepStart
	must(t, w.Operations.ChangeCleanup(t.Context(), op.CleanupOn(operation.Site{Node: "agent"}), func(c *operation.Cleanup) { c.Add(job.Release) }))
	all, err := w.Volumes(t.Context())
	must(t, err)
	run := &backupRun{controller: newController(w.Cluster, w.dir, fencing.Epoch{})}
	expectError(t, run.checkNotSwapped(t.Context(), all[0]), "has not finished")
}
