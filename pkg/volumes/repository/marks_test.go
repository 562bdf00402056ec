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

func TestLossOutlastsScanThatAddsFullBackup(t *testing.T) {
	t.Parallel()
	backups := []Stored{
		{Backup: Backup{ID: "wiped"}},
		{Backup: Backup{ID: "added", Bytes: 9}},
		{Backup: Backup{ID: "first", Bytes: 8, BeforeLoss: true}},
	}
	if _, found := LastFull(backups); !found {
		t.Error("the loss has ended although the volume is empty")
	}
	if got, found := UnmarkedFull(backups); !found || got.ID != "added" {
		t.Errorf("the backup to mark is %q, %t", got.ID, found)
	}
	backups[1].BeforeLoss = true
	if got, _ := LastFull(backups); got.ID != "added" {
		t.Errorf("the last full backup is %q", got.ID)
	}
	if got, found := UnmarkedFull(backups); found {
		t.Errorf("%q is still to be marked", got.ID)
	}
}
