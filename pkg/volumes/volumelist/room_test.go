package volumelist

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestVolumeThatDoesNotFitNeedsAttentionOnlyIfABackupIsExpected(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 9, 0, 1, 0, 0, time.UTC)
	v := volumes.Volume{PV: &corev1.PersistentVolume{}, Claim: &corev1.PersistentVolumeClaim{}}
	full := func(server string) volumes.Set {
		lack := volumes.Lack{Claim: v.Name(), Reason: "too large", NoRoom: true}
		return volumes.Set{Location: volumes.Location{Server: server}, Finished: now, Lacking: []volumes.Lack{lack}}
	}
	fits := volumes.Set{Location: volumes.Location{Server: "a"}, Finished: now}
	for name, c := range map[string]struct {
		sets            []volumes.Set
		dir             string
		backupAge       time.Duration
		named, reported bool
	}{
		"it has never fitted":           {sets: []volumes.Set{full("a")}, named: true},
		"a person has chosen the place": {sets: []volumes.Set{full("a")}, dir: "/mnt", named: true, reported: true},
		"its backup is getting old":     {sets: []volumes.Set{full("a")}, backupAge: 19 * time.Hour, named: true, reported: true},
		"it fits on the other server":   {sets: []volumes.Set{full("b"), fits}, backupAge: 13 * time.Hour, named: true},
		"it fits again":                 {sets: []volumes.Set{full("a"), fits}, backupAge: time.Minute},
	} {
		h := history{now: now, begun: now.AddDate(0, 0, -7), sets: c.sets, config: config.Snapshots{Volumes: true, Schedule: "@every 6h", Dir: c.dir}}
		if c.backupAge > 0 {
			h.newest = map[string]repository.Stored{v.PV.Name: {Backup: volumes.Backup{Time: now.Add(-c.backupAge)}}}
		}
		s := Status{NoRoom: h.noRoom(v), Unprotected: h.unprotected(v)}
		if (s.NoRoom != "") != c.named || (s.Unprotected != "") != c.reported {
			t.Errorf("%s: got %q and %q", name, s.NoRoom, s.Unprotected)
		}
	}
}
