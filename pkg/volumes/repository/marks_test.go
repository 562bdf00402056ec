package repository

import "testing"

func TestLastFullPassesOverLossThatHasEnded(t *testing.T) {
	t.Parallel()
	backups := []Stored{
		{Backup: Backup{ID: "wiped again"}},
		{Backup: Backup{ID: "back", Bytes: 9, BeforeLoss: true}},
		{Backup: Backup{ID: "wiped"}},
		{Backup: Backup{ID: "first", Bytes: 8, BeforeLoss: true}},
	}
	if got, _ := LastFull(backups); got.ID != "back" {
		t.Errorf("the last full backup is %q", got.ID)
	}
}
