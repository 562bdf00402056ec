package save

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes"
)

const gb = 1 << 30

// smallDisk has 100 GB. Its backups take 10 GB for the newest set, and perSet for each older one.
type smallDisk struct {
	sets           []volumes.Set
	others, perSet int64
	needs          []volumes.Need
	busy           bool
	pressure       disk.Pressure
}

func (d *smallDisk) Sets(context.Context) ([]volumes.Set, error)      { return d.sets, nil }
func (d *smallDisk) UsesTemporarySpace(context.Context) (bool, error) { return d.busy, nil }
func (d *smallDisk) Prune(context.Context) error                      { return nil }

func (d *smallDisk) Estimate(_ context.Context, r volumes.EstimateRequest, _ progress.Func) (volumes.Estimated, error) {
	return volumes.Estimated{Needs: d.needs, Freeable: int64(len(r.Expendable)) * d.perSet}, nil
}

func (d *smallDisk) Forget(_ context.Context, name string) error {
	d.sets = slices.DeleteFunc(d.sets, func(s volumes.Set) bool { return s.Name == name })
	return nil
}

func (d *smallDisk) room(context.Context) (store.Room, error) {
	backups := 10*gb + int64(len(d.sets)-1)*d.perSet
	return store.Room{Space: disk.Space{Total: 100 * gb, Free: 100*gb - d.others - backups}, Shared: true, Backups: backups, Pressure: d.pressure}, nil
}

func TestBackupsStayWithinHalfOfTheFreeSpace(t *testing.T) {
	t.Parallel()
	cfg := machine(t)
	if err := pki.New(cfg).Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	hash, err := pki.ClusterHash(cfg.Paths())
	if err != nil {
		t.Fatal(err)
	}
	small, medium, huge := volumes.Need{Claim: "small", Bytes: gb}, volumes.Need{Claim: "medium", Bytes: 7 * gb}, volumes.Need{Claim: "huge", Bytes: 30 * gb}
	// With 50 GB of other data, backups may take 25 GB. Five sets take 22 GB.
	for name, c := range map[string]struct {
		smallDisk
		retain  int
		kept    string
		refused []string
	}{
		"all fits":                     {smallDisk: smallDisk{others: 50 * gb, perSet: 3 * gb, needs: []volumes.Need{small}}, kept: "01234"},
		"the oldest make room":         {smallDisk: smallDisk{others: 50 * gb, perSet: 3 * gb, needs: []volumes.Need{small, medium}}, kept: "234"},
		"nothing goes in vain":         {smallDisk: smallDisk{others: 50 * gb, perSet: 3 * gb, needs: []volumes.Need{small, huge}}, kept: "01234", refused: []string{"huge"}},
		"an explicit setting keeps":    {smallDisk: smallDisk{others: 50 * gb, perSet: 3 * gb, needs: []volumes.Need{small, medium}}, retain: 4, kept: "01234", refused: []string{"medium"}},
		"a restore holds space":        {smallDisk: smallDisk{others: 50 * gb, perSet: 3 * gb, needs: []volumes.Need{small, medium}, busy: true}, kept: "01234", refused: []string{"medium"}},
		"other data has grown":         {smallDisk: smallDisk{others: 60 * gb, perSet: 3 * gb}, kept: "1234"},
		"the newest stays in any case": {smallDisk: smallDisk{others: 77 * gb, perSet: 3 * gb}, kept: "4"},
		"the history is not the cause": {smallDisk: smallDisk{others: 88 * gb, perSet: 1 << 20, needs: []volumes.Need{small}}, kept: "01234", refused: []string{"small"}},

		"a volume is filling the disk": {smallDisk: smallDisk{others: 60 * gb, perSet: 3 * gb, pressure: disk.Pressure{Falling: true}}, kept: "01234"},
		"its writer is being stopped":  {smallDisk: smallDisk{others: 73 * gb, perSet: 3 * gb, pressure: disk.Pressure{Stopping: true}}, kept: "01234"},
		"the shortage remains":         {smallDisk: smallDisk{others: 73 * gb, perSet: 3 * gb, pressure: disk.Pressure{Held: true}}, kept: "1234"},
		"small backups go on beside a held volume": {
			smallDisk: smallDisk{others: 69 * gb, perSet: 3 * gb, pressure: disk.Pressure{Held: true}, needs: []volumes.Need{{Claim: "tiny", Bytes: gb / 4}, medium}},
			kept:      "01234", refused: []string{"medium"},
		},
	} {
		own := cfg
		own.Snapshots.Dir = t.TempDir()
		if c.retain > 0 {
			own.Snapshots.Retain = c.retain
		}
		b := budget{owner: store.OwnerOf(own), at: volumes.Location{Server: "one", Path: own.Snapshots.Dir}, client: &c.smallDisk, measure: c.room}
		for i := range 5 {
			e := entry(fmt.Sprint(i), store.Scheduled, "one", 0)
			e.Created, e.CAHash, e.Volumes = time.Now().AddDate(0, 0, i-5), hash, &snapshotfile.Volumes{Name: fmt.Sprint(i), Count: 1}
			drop(t, b.owner.Dir, e)
			c.sets = append(c.sets, volumes.Set{Name: e.Volumes.Name, Location: b.at, Volumes: 1, Finished: e.Created})
		}
		var r volumes.BackupRequest
		if err := b.fit(t.Context(), &r, nil, nil); err != nil {
			t.Fatal(err)
		}
		list, err := b.owner.Dir.List()
		if err != nil {
			t.Fatal(err)
		}
		kept := ""
		for _, e := range list {
			kept += e.Volumes.Name
		}
		var refused []string
		for _, refusal := range r.Refused {
			refused = append(refused, refusal.Claim)
		}
		if kept != c.kept || len(c.sets) != len(kept) || !slices.Equal(refused, c.refused) {
			t.Errorf("%s: kept %s with %d sets and refused %v, want %s and %v", name, kept, len(c.sets), r.Refused, c.kept, c.refused)
		}
	}
}

func TestBackupsGiveWayOnlyToLastingOrUrgentShortage(t *testing.T) {
	t.Parallel()
	with := func(free int64) store.Room {
		return store.Room{Space: disk.Space{Total: 100 * gb, Free: free * gb}, Shared: true, Backups: 20 * gb}
	}
	var s shortage
	for i, step := range []struct {
		minute time.Duration
		free   int64
		due    bool
	}{
		{0, 15, false}, {9, 30, false}, // a temporary file
		{11, 15, false}, {21, 15, true}, {22, 15, false},
		{23, 6, true}, {24, 6, false}, {84, 6, true},
	} {
		if got := s.isDue(with(step.free), noon.Add(step.minute*time.Minute)); got != step.due {
			t.Errorf("step %d: got %v", i, got)
		}
	}
}

func TestVolumeThatDoesNotFitCausesNoRetryAndLetsOlderSnapshotsExpire(t *testing.T) {
	t.Parallel()
	cfg := machine(t)
	cfg.Snapshots.Dir = t.TempDir()
	s := NewScheduler(cfg, "", "")
	e := entry("a", store.Scheduled, "one", 0)
	e.Volumes, e.Missing = &snapshotfile.Volumes{Count: 1, NoRoom: 1}, []string{"the volume of shop/huge"}
	s.save = func(context.Context, Source, Request) (store.Entry, error) { return e, nil }
	if err := s.saveScheduled(t.Context(), &apiClient{kube: fake.NewClientset()}); err != nil {
		t.Errorf("the snapshot is repeated: %v", err)
	}
	if e.LacksVolumes() {
		t.Error("the snapshot displaces no older one")
	}
}
