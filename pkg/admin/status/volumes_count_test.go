package status

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func TestCountOfBackupsIncludesWhatIsLeftOut(t *testing.T) {
	t.Parallel()
	var torn volumes.Backup
	torn.NotConsistent = "db changed"
	got := countVolumes([]volumelist.Status{{Last: &torn}, {Claim: "shop/photos", Omitted: "static"}, {Claim: "shop/cache", Excluded: true}}).line()
	if want := "0 of 3 have a backup, 1 not consistent: see kelp volume list"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
