//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// smallDiskDir is the mount point of a disk that has only the volumes and the snapshots.
const smallDiskDir = "/mnt/small"

const shareSmallDisk = `umask 077
cd ` + smallDiskDir + `
mkdir -p storage snapshots ` + scenario.DataDir + `/storage ` + scenario.SnapshotsDir + `
mount --bind storage ` + scenario.DataDir + `/storage
mount --bind snapshots ` + scenario.SnapshotsDir

// Sizes of volumes, in percent of the empty disk. Half of what they leave holds two backups of the changing one, but
// not three.
const (
	largePercent    = 60
	changingPercent = 6
)

// smallDiskServer has the claims large and changing.
type smallDiskServer struct {
	*scenario.Server
	percent int64 // of the free space of the empty disk, in bytes
}

// Backups on the disk of the volumes take at most half of its free space. Old scheduled snapshots make room for new ones.
func TestBackupsLeaveRoomOnASmallDisk(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := smallDiskServer{Server: scenario.OwnServer(t, scenario.SpecNamed("room"), "")}
	s.MountDisk(t, smallDiskDir, "600M")
	s.MustShell(t, shareSmallDisk)
	s.MustStartKelp(t)
	s.DeployWithVolume(t, "large")
	s.DeployWithVolume(t, "changing")
	s.percent = s.free(t) / 100
	s.fill(t, "changing", "echo saved by hand", 1)

	t.Run("a volume that cannot fit is named", s.refuse)
	if t.Run("a volume that compresses well fits", s.compress) {
		t.Run("the oldest scheduled snapshots go", s.displace)
	}
}

// fill replaces the data of a claim with the output of a command, of at most so many percent of the disk.
func (s smallDiskServer) fill(t *testing.T, claim, command string, percent int64) {
	t.Helper()
	const script = "cd %s/storage/pvc-*_default_%s; rm -f data; sync -f .; %s | head -c %d >data; sync -f ."
	s.MustShell(t, fmt.Sprintf(script, scenario.DataDir, claim, command, percent*s.percent))
}

func (s smallDiskServer) bytes(t *testing.T, script string) (n int64) {
	t.Helper()
	if _, err := fmt.Sscan(s.MustShell(t, script), &n); err != nil {
		t.Fatalf("read the output of %s: %v", script, err)
	}
	return n
}

func (s smallDiskServer) free(t *testing.T) int64 {
	t.Helper()
	return s.bytes(t, "df -B1 --output=avail "+smallDiskDir+" | tail -n 1")
}

func (s smallDiskServer) sizeOfBackups(t *testing.T) int64 {
	t.Helper()
	return s.bytes(t, "du -sb "+scenario.SnapshotsDir+"/volumes | cut -f1")
}

// checkBackedUp fails the test unless the snapshot with a prefix has one backup of each claim.
func (s smallDiskServer) checkBackedUp(t *testing.T, prefix string, claims ...string) {
	t.Helper()
	for _, claim := range claims {
		if got := s.ServersWithBackup(t, claim, prefix); len(got) != 1 {
			t.Errorf("snapshot %s has %d backups of %s", prefix, len(got), claim)
		}
	}
}

func (s smallDiskServer) refuse(t *testing.T) {
	s.fill(t, "large", "cat /dev/urandom", largePercent)
	out, code := s.Kelp(t, "snapshot", "save", "--name=partial")
	t.Log(out)
	if code == 0 {
		t.Error("kelp snapshot save has succeeded without a volume")
	}
	expectIn(t, out, "lacks the volume of default/large", "half of the free space")
	s.checkBackedUp(t, "partial", "changing")
	if size := s.sizeOfBackups(t); size > 2*s.percent {
		t.Errorf("the backups take %d bytes: kelp has begun to copy the large volume", size)
	}
	expectIn(t, s.Volume(t, "large").NoRoom, "half of the free space")
	out, _ = s.Kelp(t, "status")
	expectIn(t, out, "kelp snapshot setup, or annotate the claim", "unprotected: default/large without a backup")
}

func (s smallDiskServer) compress(t *testing.T) {
	s.fill(t, "large", "yes the same line", largePercent)
	s.MustShell(t, "kelp snapshot save --name=by-hand")
	s.checkBackedUp(t, "by-hand", "large", "changing")
	if reason := s.Volume(t, "large").NoRoom; reason != "" {
		t.Errorf("the large volume is still unprotected: %s", reason)
	}
}

// displace gives each of four scheduled snapshots new data.
func (s smallDiskServer) displace(t *testing.T) {
	const prefix = "often-"
	s.fill(t, "changing", "cat /dev/urandom", changingPercent)
	end := s.ScheduleSnapshots(t, "often", 20*time.Second)
	var saved, kept []string
	for range 4 {
		hosts.Eventually(t, 2*scenario.Ready, "there is a new scheduled snapshot", func(context.Context) error {
			kept = s.SnapshotsNamed(t, prefix)
			if len(kept) == 0 || slices.Contains(saved, kept[len(kept)-1]) {
				return fmt.Errorf("there are only %q", kept)
			}
			return nil
		})
		newest := kept[len(kept)-1]
		saved = append(saved, newest)
		s.fill(t, "changing", "cat /dev/urandom", changingPercent)
		if size, free := s.sizeOfBackups(t), s.free(t); size > free {
			t.Errorf("after %s, the backups take %d bytes, and only %d are free", newest, size, free)
		}
		set, _, _ := strings.Cut(newest, ".")
		s.checkBackedUp(t, set, "large", "changing")
	}
	end()
	if !slices.Equal(kept, saved[2:]) {
		t.Errorf("of the scheduled snapshots %q, the server has %q, want the last two", saved, kept)
	}

	for _, name := range []string{"partial", "by-hand"} {
		if len(s.SnapshotsNamed(t, name)) != 1 {
			t.Errorf("snapshot %s, which a person has saved, is gone", name)
		}
	}
	s.MustShell(t, "kelp volume restore changing --snapshot by-hand")
	s.AwaitOutputWithin(t, scenario.Ready, "kelp kubectl exec deployment/changing -- head -c 20 /data/data", "saved by hand")
}
