package primary

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs/btrfstest"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/standby/replica"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func (d *twoDisks) restart() { d.sender = &sender{link: d.link} }

// copyRows writes each text to the volume in turn, and copies it.
func (d *twoDisks) copyRows(texts ...string) {
	d.t.Helper()
	for _, text := range texts {
		must(d.t, os.WriteFile(d.sender.volume()+"/rows", []byte(text), 0o600))
		d.copy()
		d.expectOnStandby("rows", []byte(text))
	}
}

// expectKept checks the rows of the copies in the trash of the standby.
func (d *twoDisks) expectKept(want ...string) []volumedir.Entry {
	d.t.Helper()
	trash := volumedir.At(d.remote).Trash()
	entries, err := trash.List()
	must(d.t, err)
	var got []string
	for _, e := range entries {
		text, err := os.ReadFile(trash.Path(e.ID) + "/rows")
		must(d.t, err)
		got = append(got, string(text))
		if e.Expendable() || !e.Diverged {
			d.t.Errorf("the entry %+v expires, or has no warning", e)
		}
	}
	if !slices.Equal(got, want) {
		d.t.Fatalf("the standby has kept %q, want %q", got, want)
	}
	return entries
}

// cutStreams takes more snapshots than a history has names, none of which arrives.
func (d *twoDisks) cutStreams() {
	d.limit.Store(20)
	for range 6 {
		d.write("other", 16)
		d.expectFailure("EOF")
	}
	d.limit.Store(diskSize)
}

func TestCopyIsKeptWhenDiskGoesBack(t *testing.T) {
	t.Parallel()
	for name, then := range map[string]func(d *twoDisks, memory *sender){
		"while kelp is stopped": func(d *twoDisks, _ *sender) { d.restart() },
		"while kelp runs":       func(d *twoDisks, _ *sender) { d.expectFailure("writes that it lacks") },
		"with the memory, and takes more snapshots than it lost": func(d *twoDisks, memory *sender) {
			d.sender = memory
			d.cutStreams()
		},
		"to format 5": func(d *twoDisks, _ *sender) {
			must(d.t, os.Remove(d.machine.storage().HistoryFile(d.ID)))
			d.restart()
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newTwoDisks(t, "")
			d.copyRows("first", "yesterday")
			goBack := btrfstest.Save(t, d.machine.Storage)
			memory := &sender{link: d.link, base: d.sender.base, agreed: true, replaces: d.sender.replaces, continues: true}
			d.copyRows("today")
			goBack()
			then(d, memory)
			d.copyRows("again", "and again")
			d.expectKept("today")
		})
	}
}

func TestFullResendOfSameVolumeKeepsNothing(t *testing.T) {
	t.Parallel()
	d := newTwoDisks(t, "")
	d.copyRows("first")
	must(t, os.Remove(d.machine.storage().HistoryFile(d.ID))) // the pair is of format 5
	for _, text := range []string{"second", "third"} {
		must(t, d.sender.giveWay(t.Context()))
		d.restart()
		d.cutStreams()
		d.restart()
		d.copyRows(text)
	}
	d.expectKept()
}

func TestStandbyThatGoesBackKeepsOnlyWhatHasDiverged(t *testing.T) {
	t.Parallel()
	d := newTwoDisks(t, "")
	saveStandby := func() func() {
		goBack := btrfstest.Save(t, d.remote)
		return func() {
			goBack()
			d.store.Store(replica.NewStore(d.remote, standby.Uptime))
			d.restart()
		}
	}
	d.copyRows("1")
	standbyToFirst := saveStandby()
	primaryToFirst := btrfstest.Save(t, d.machine.Storage)
	d.copyRows("2")
	standbyToSecond := saveStandby()
	d.copyRows("3", "4", "5", "6", "7")
	standbyToFirst()
	d.copyRows("8")
	d.expectKept()

	standbyToFirst()
	primaryToFirst()
	d.copyRows("other 2", "other 3", "other 4")
	standbyToSecond()
	d.copyRows("other 5")
	d.expectKept("2")
}

func TestCopiesPauseWithoutRoomForDivergedCopy(t *testing.T) {
	t.Parallel()
	d := newTwoDisks(t, "")
	d.write("large", 40<<20)
	d.copyRows("yesterday")
	goBack := btrfstest.Save(t, d.machine.Storage)
	d.copyRows("today")
	goBack()
	d.fill(d.remote, 95<<20)
	d.expectFailure("writes that it lacks")
	d.expectFailure("not enough disk space")
	kept := d.expectKept("today")
	offered, err := d.store.Load().Entries()
	if d.sender.last().fit() || len(offered) > 0 || err != nil {
		t.Errorf("the pair could fail over to %+v: %v", offered, err)
	}

	must(t, volumedir.At(d.remote).Trash().Purge(t.Context(), kept[0].ID))
	d.await(func() error {
		btrfs.Reclaim(t.Context(), d.remote)
		return d.sender.copy(t.Context())
	})
	d.expectOnStandby("rows", []byte("yesterday"))
}

func TestHistoryOutlastsPairOfFormat5(t *testing.T) {
	t.Parallel()
	d := newTwoDisks(t, "")
	d.copyRows("last")
	must(t, os.RemoveAll(filepath.Dir(d.machine.storage().HistoryFile(d.ID))), d.remove(t.Context()))
	histories, err := d.sources.Histories()
	if !histories[d.ID].Covers(d.sender.replaces) {
		t.Errorf("the histories are %+v: %v", histories, err)
	}
}
