package copies

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestRivalsAndSuccessorsAfterRestore(t *testing.T) {
	t.Parallel()
	day := func(n int) time.Time { return time.Date(2027, 1, n, 0, 0, 0, 0, time.UTC) }
	gap := Gap{From: day(10), To: day(20)}
	volume := Identity{Volume: "pvc", Origin: "pvc"}
	directory := func(since time.Time) Copy {
		return Copy{Kind: Directory, State: Usable, Identity: volume, Node: "b", Since: since}
	}
	entry := func(reason volumedir.Reason, deleted int) Copy {
		c := Copy{Kind: Trash, State: Usable, Identity: volume, Node: "b"}
		c.Entry.Reason = reason
		c.Entry.Deleted = day(deleted)
		return c
	}
	backup := func(made int, formerNode string) Copy {
		var pv corev1.PersistentVolume
		volumedir.AddFormerNode(&pv, formerNode)
		c := Copy{Kind: Backup, State: Usable, Identity: volume, Time: day(made)}
		c.Backup.Repository = repository.Record{Shape: volumedir.ShapeOf(&pv), Backups: []repository.Backup{{}}}
		c.Backup.Repository.Shape.Node = "b"
		return c
	}
	misdated := backup(21, "a")
	misdated.Backup.Time = day(300)
	for name, c := range map[string]struct {
		since            time.Time // of the current directory
		other            Copy
		rival, successor bool
	}{
		"later directory":                       {day(1), directory(day(15)), true, true},
		"volume has come back":                  {day(16), directory(day(15)), true, false},
		"directory from before the snapshot":    {day(1), directory(day(5)), true, false},
		"other node has format 5":               {day(1), directory(time.Time{}), true, false},
		"own node has format 5":                 {time.Time{}, directory(day(15)), true, false},
		"source of a later move":                {day(1), entry(volumedir.VolumeMoved, 15), true, false},
		"source of the move to here":            {day(15), entry(volumedir.VolumeMoved, 15), false, false},
		"source of a move since the restore":    {day(21), entry(volumedir.VolumeMoved, 21), false, false},
		"directory that a move has displaced":   {day(21), entry(volumedir.NodeLost, 21), true, false},
		"snapshot is restored on a former node": {day(1), backup(9, "a"), true, false},
		"disk is in a machine with a new name":  {day(1), backup(15, "c"), false, false},
		"backup with a date in the future":      {day(15), misdated, true, false},
		"backup that the recovery has taken":    {day(15), backup(15, "a"), false, false},
	} {
		current := Copy{Kind: Directory, State: InUse, Identity: volume, Node: "a", Path: "/storage/pvc", Since: c.since}
		all := []Copy{current, c.other}
		_, successor := gap.Successor(all, current)
		if rival := gap.IsRival(c.other, current, all); rival != c.rival || successor != c.successor {
			t.Errorf("%s: rival: %t, successor: %t; want %t and %t", name, rival, successor, c.rival, c.successor)
		}
	}
}
