package alerts

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func TestUnheldAddressAndLostVolumeHaveAlerts(t *testing.T) {
	t.Parallel()
	var address floating.Status
	address.Address = netip.MustParseAddr("192.0.2.100")
	broken := observe.Evidence{Floating: []floating.Status{address}}
	broken.Volumes.List = []volumelist.Status{{Claim: "shop/db", Node: "gone", Lost: true}}
	s := newStory(t, config.AlertText)
	for _, e := range []observe.Evidence{broken, broken, {}, {}} {
		s.minute(observed(e))
	}
	got := strings.Join(s.messages(), "")
	for _, want := range []string{"ERROR address-unheld 192.0.2.100", "WARNING volume-lost shop/db", "RESOLVED address-unheld", "RESOLVED volume-lost"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in %q", want, got)
		}
	}
}

func TestAlertOfLostVolumeStaysDuringItsRestore(t *testing.T) {
	t.Parallel()
	s := newStory(t, config.AlertText)
	for _, operation := range []string{"", "", "restore", "restore", "restore"} {
		var e observe.Evidence
		e.Volumes.List = []volumelist.Status{{Claim: "shop/db", Node: "gone", Lost: true, Operation: operation}}
		s.minute(observed(e))
	}
	if got := strings.Join(s.messages(), ""); !strings.Contains(got, "volume-lost") || strings.Contains(got, "RESOLVED") {
		t.Errorf("the receiver got %q", got)
	}
}
