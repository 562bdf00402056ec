package primary

import (
	"errors"
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// parkedPair returns a pair that is parked after a write which no regular copy had.
func parkedPair(t *testing.T) *twoDisks {
	d := newTwoDisks(t, t.TempDir())
	d.copy()
	must(t, d.tend(t.Context()))
	last := d.write("last", 4096)
	d.sources.ExpectReboot(true)
	must(t, d.sources.Park(t.Context(), []string{d.Claim}), d.tend(t.Context()))
	d.expectOnStandby("last", last)
	return d
}

func (d *twoDisks) expectParked(want bool) {
	d.t.Helper()
	err := d.sources.CheckMount(d.sender.volume())
	if d.record.IsParked() != want || (err != nil) != want {
		d.t.Fatalf("the record is %+v, and a mount gets %v", d.record, err)
	}
}

func (d *twoDisks) reboot() {
	d.stop(d.t.Context())
	d.sources = New(d.machine)
	list, err := d.sources.list()
	must(d.t, err)
	d.source = list[0]
}

func TestPodsWaitForTheRecordAfterReboot(t *testing.T) {
	d := parkedPair(t)
	d.reboot()
	d.cutOff.Store(true)
	if err := d.tend(t.Context()); err == nil {
		t.Error("the node has changed the record without a server")
	}
	d.expectParked(true)
	d.cutOff.Store(false)
	must(t, d.tend(t.Context()))
	d.expectParked(false)
}

func TestLateNodeStartsNoPod(t *testing.T) {
	d := parkedPair(t)
	d.reboot()
	d.record.Apply(standby.Change{To: standby.Promoted, Version: d.record.Version})
	must(t, d.tend(t.Context()))
	if d.sources.CheckMount(d.sender.volume()) == nil {
		t.Error("a pod can mount the old volume")
	}
}

func TestParkingEndsWithoutReboot(t *testing.T) {
	d := parkedPair(t)
	d.clock += rebootTimeout
	must(t, d.tend(t.Context()))
	d.expectParked(false)
	must(t, d.tend(t.Context()))
	if err := d.sources.Park(t.Context(), []string{"shop/other"}); !errors.Is(err, standby.ErrNotArmed) {
		t.Errorf("a claim without a pair gets %v", err)
	}
}

func TestPairIsParkedWithoutDrain(t *testing.T) {
	d := newTwoDisks(t, t.TempDir())
	d.copy()
	must(t, d.tend(t.Context()))
	d.parkIfDue(t.Context())
	d.expectParked(false)
	d.sources.ExpectReboot(true)
	d.parkIfDue(t.Context())
	d.expectParked(true)
}
