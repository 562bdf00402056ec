package doctor

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func TestClusterWithDataGetsNotesAboutAlertsAndBackups(t *testing.T) {
	e := observe.Evidence{Server: true, Status: &localapi.Status{}}
	e.Status.Components = []supervisor.Status{{Name: names.Alerts, Note: supervisor.DisabledNote}}
	expect := func(when string, want ...string) {
		t.Helper()
		got := issue.Group(backups.CheckUnattended(e))
		if !slices.EqualFunc(got, want, func(f issue.Issue, part string) bool {
			return f.Level == issue.Note && strings.Contains(f.Line(), part)
		}) {
			t.Errorf("%s: got %+v, want notes with %q", when, got, want)
		}
	}
	expect("without data")
	e.Cluster.Claims = []corev1.PersistentVolumeClaim{{Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound}}}
	e.Volumes.List = []volumelist.Status{{Claim: "shop/data"}}
	expect("with data", "no alerts", "shop/data without a backup")
	e.Status.Components[0].Note = ""
	e.Volumes.List[0].Usable = []repository.Stored{{}}
	expect("with alerts and a local backup", "shop/data without a copy on another machine")
	e.Volumes.List[0].Usable[0].Repository.Location.Path = "s3://backups"
	expect("with a bucket")
}
