package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func TestVolumeBackupsAreDiagnosed(t *testing.T) {
	t.Parallel()
	for want, s := range map[string]volumelist.Status{
		"[]":                         {},
		"has no recent backup":       {Unprotected: "it was never backed up"},
		"kelp volume restore --lost": {Lost: true, Last: &volumes.Backup{}},
		"it has no backup":           {Lost: true},
		"kelp volume cancel":         {Lost: true, Operation: "restore"},
		"is not consistent":          {Last: &volumes.Backup{Consistency: repository.Consistency{NotConsistent: "db changed"}}},
		"it uses 2Ki":                {Used: 2048, Requested: 1024},
	} {
		s.Claim = "shop/data"
		e := observe.Evidence{Volumes: observe.Volumes{List: []volumelist.Status{s}}}
		if got := fmt.Sprint(issue.Group(backups.CheckVolumeBackups(e))); !strings.Contains(got, want) {
			t.Errorf("%+v: %q is not in %s", s, want, got)
		}
	}
}

func TestOmittedClaimIsNamedIfVolumesAreBackedUp(t *testing.T) {
	t.Parallel()
	e := observe.Evidence{Volumes: observe.Volumes{List: []volumelist.Status{{Claim: "shop/photos", Omitted: "CSI"}, {Claim: "shop/cache", Omitted: "CSI", Excluded: true}}}}
	if got := issue.Group(backups.CheckVolumeBackups(e)); len(got) > 0 {
		t.Errorf("without backups of volumes: %v", got)
	}
	e.Config.Snapshots.Volumes = true
	if got := issue.Group(backups.CheckVolumeBackups(e)); len(got) != 1 || !strings.Contains(fmt.Sprint(got), "shop/photos is not backed up") {
		t.Errorf("got %v", got)
	}
}
