//go:build e2e && year

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
	"github.com/kelp-project/kelp/tests/internal/witness"
)

const (
	// backupDisk is a directory that all machines share, like an export of NFS.
	backupDisk     = "/srv/nas"
	unmountBackups = "sed -i /backups/d /etc/fstab; if mountpoint -q /mnt/backups; then umount --lazy /mnt/backups; fi"
	mountBackups   = unmountBackups + "; mkdir -p /mnt/backups; echo " + backupDisk + " /mnt/backups none bind >>/etc/fstab; mount /mnt/backups"
)

func (y *year) setUpBackups(t *testing.T) {
	for _, s := range y.servers {
		s.MustShell(t, mountBackups)
	}
	y.sheet = y.servers[0].MustShell(t, "kelp snapshot setup /mnt/backups --snapshot-schedule='*/2 * * * *' --snapshot-jitter=1s")
	y.token = y.servers[0].ServerToken(t)
}

// awaitBackup waits for a complete scheduled backup that has begun after a time.
func (y *year) awaitBackup(t *testing.T, since time.Time) {
	t.Helper()
	hosts.Eventually(t, scenario.Recorded, "there is a new backup", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, scenario.Soon)
		defer cancel()
		list, err := y.apis[0].Resource(apis.Snapshots).List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		all, _ := apis.DecodeAll[apis.Snapshot](list.Items) // one that cannot be read does not count
		// A snapshot has the time at which its volumes were done.
		due := since.Truncate(2 * time.Minute).Add(2 * time.Minute)
		for _, s := range all {
			if s.Spec.Reason == "schedule" && !s.Spec.Created.Before(due) && !s.Status.Incomplete {
				return nil
			}
		}
		return fmt.Errorf("none of %d snapshots is complete and from %s or later", len(all), due.Format(time.TimeOnly))
	})
}

// missingBackupDisk leaves the empty mount point, as a failed mount does.
func (y *year) missingBackupDisk(t *testing.T, _ *scenario.Server) {
	ofDisk := []string{"snapshot-failed", "snapshot-lost", "snapshot-incomplete", "volume-backup-failed"}
	explains := append([]string{"snapshot-overdue", "volume-check-failed", "volume-backup-damaged", "upgrade-failed"}, ofDisk...)
	defer y.faults.Begin(witness.Fault{Name: "a missing backup disk", Explains: explains})()
	since := time.Now()
	logNow(t, "the backup disk is missing")
	for _, s := range y.servers {
		eventuallyOn(t, s, unmountBackups)
	}
	defer func() {
		for _, s := range y.servers {
			eventuallyOn(t, s, mountBackups)
		}
		logNow(t, "the backup disk is back")
		y.awaitBackup(t, time.Now())
	}()
	y.awaitAlert(t, since, witness.Wanted{Codes: ofDisk, Text: "/mnt/backups"})
}

// recoverFromSheet destroys all machines. A backup has begun after the time.
func (y *year) recoverFromSheet(t *testing.T, saved time.Time) {
	scenario.Destroy(t, y.all...)
	s := scenario.OwnServer(t, y.template, scenario.WithGateway)
	s.MustShell(t, mountBackups)
	expectIn(t, y.sheet, "If the agents are lost, too, add --remove-agents")
	runSheet(t, s, strings.Replace(y.sheet, "kelp snapshot restore", "kelp snapshot restore --remove-agents", 1), map[string]string{"/root/token": y.token})
	y.checkWrites(t, s, saved)
	y.site.On(s).CheckDatabase(t)
	if err := y.site.On(s).WritePost(t.Context(), "recovered"); err != nil {
		t.Error(err)
	}
}
