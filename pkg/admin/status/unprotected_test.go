package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func withDefaults(list ...volumelist.Status) observe.Evidence {
	e := twoServers()
	e.Config.Snapshots = config.Default().Snapshots
	e.Status.Started = noon
	e.Volumes.List = list
	return e
}

// backedUp returns the volume shop/db on the server a, with a backup in each place.
func backedUp(places ...repository.Location) volumelist.Status {
	s := volumelist.Status{Claim: "shop/db", Node: "a"}
	for _, at := range places {
		s.Usable = append(s.Usable, repository.Stored{Repository: repository.Record{Location: at}})
	}
	return s
}

func TestLastLineNamesWhatIsUnprotectedWithoutAnAlert(t *testing.T) {
	t.Parallel()
	const noCopy = "all is well; unprotected: shop/db without a copy on another machine"
	own := repository.Location{Server: "a", Path: "/backups"}
	withStandby := func(current time.Time) volumelist.Status {
		s := backedUp(own)
		s.Standby = &volumelist.StandbyStatus{Node: "b", Current: current}
		return s
	}
	elsewhereAgo := func(age time.Duration) volumelist.Status {
		s := backedUp(own, repository.Location{Server: "b", Path: "/backups"})
		s.Usable[0].Time, s.Usable[1].Time = noon, noon.Add(-age)
		return s
	}
	for name, c := range map[string]struct {
		volume volumelist.Status
		want   string
	}{
		"in turns":           {elsewhereAgo(6 * time.Hour), "all is well"},
		"there last week":    {elsewhereAgo(7 * 24 * time.Hour), noCopy},
		"new volume":         {backedUp(), "all is well; unprotected: shop/db without a backup"},
		"static volume":      {volumelist.Status{Claim: "shop/db", Omitted: "static", Includable: true}, "all is well; unprotected: shop/db without a backup"},
		"excluded":           {volumelist.Status{Claim: "shop/db", Excluded: true}, "all is well"},
		"on its own node":    {backedUp(own), noCopy},
		"on another server":  {backedUp(own, repository.Location{Server: "b", Path: "/backups"}), "all is well"},
		"in a bucket":        {backedUp(repository.Location{Server: "a", Path: "s3://b/f"}), "all is well"},
		"on a network disk":  {backedUp(repository.Location{Server: "a", Path: "/nfs"}), "all is well"},
		"standby copy":       {withStandby(noon), "all is well"},
		"unfinished standby": {withStandby(time.Time{}), noCopy},
	} {
		e := withDefaults(c.volume)
		e.Machines.List[0].Report.RemoteBackupDir = "/nfs"
		if got := Of(judge.Of(e)).Conclusion(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if alerts := judge.Of(e).Verdicts.Alerts(); len(alerts) > 0 {
			t.Errorf("%s: got the alerts %v", name, alerts)
		}
	}
}

func TestLastLineStaysShortAndNamesAMissingSheet(t *testing.T) {
	t.Parallel()
	e := withDefaults(backedUp(repository.Location{Server: "a"}))
	for i := range 200 {
		e.Volumes.List = append(e.Volumes.List, volumelist.Status{Claim: fmt.Sprint("n/", i)})
	}
	const want = "all is well; unprotected: n/0, n/1, n/2 and 197 more without a backup; shop/db without a copy on another machine"
	if got := Of(judge.Of(e)).Conclusion(); got != want {
		t.Errorf("got %q", got)
	}
	e.LacksSheet = true
	if got := Of(judge.Of(e)).Conclusion(); got != want+"; no recovery sheet" {
		t.Errorf("without a sheet: got %q", got)
	}
}

func TestForgottenStaticVolumeNeedsAttentionOnceBackupsAreAskedFor(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*config.Config, *volumelist.Status)
		alerts bool
	}{
		"defaults":         {func(*config.Config, *volumelist.Status) {}, false},
		"explicitly true":  {func(c *config.Config, _ *volumelist.Status) { c.Repeated.Volumes = true }, true},
		"bucket":           {func(c *config.Config, _ *volumelist.Status) { c.S3.Bucket = "b" }, true},
		"directory":        {func(c *config.Config, _ *volumelist.Status) { c.Snapshots.SharedDir = "/b" }, true},
		"explicitly false": {func(c *config.Config, _ *volumelist.Status) { c.S3.Bucket, c.Snapshots.Volumes = "b", false }, false},
		"excluded":         {func(c *config.Config, s *volumelist.Status) { c.S3.Bucket, s.Excluded = "b", true }, false},
		"CSI driver":       {func(c *config.Config, s *volumelist.Status) { c.S3.Bucket, s.Includable = "b", false }, false},
	} {
		e := withDefaults(volumelist.Status{Claim: "shop/db", Omitted: "it is a static volume", Includable: true})
		c.change(&e.Config, &e.Volumes.List[0])
		line, alerts := Of(judge.Of(e)).Conclusion(), judge.Of(e).Verdicts.Alerts()
		if strings.HasPrefix(line, "needs attention: 1 volume left out of backups") != c.alerts {
			t.Errorf("%s: the last line is %q", name, line)
		}
		if got := len(alerts) == 1 && alerts[0].Code == health.VolumeBackupFailed && alerts[0].Object == "shop/db"; got != c.alerts {
			t.Errorf("%s: the alerts are %v", name, alerts)
		}
	}
}

func TestStatusSaysThatThereIsNoSecondCopy(t *testing.T) {
	t.Parallel()
	e := withDefaults()
	expect := func(when string, want bool) {
		t.Helper()
		if text := printed(t, e); strings.Contains(text, "there is no second copy") != want {
			t.Errorf("%s: got %s", when, text)
		}
	}
	expect("with two servers", false)
	e.Cluster.Nodes[1].Spec.Taints = []corev1.Taint{{Key: "CriticalAddonsOnly", Effect: corev1.TaintEffectNoExecute}}
	expect("with a server that runs no pods", true)
	e.Config.S3.Bucket = "b"
	expect("with a bucket", false)
}

func TestStatusShowsTheHistoryOfServersThatTakeTurns(t *testing.T) {
	t.Parallel()
	snapshot := func(node, reason string, age time.Duration) apis.Snapshot {
		return apis.Snapshot{Spec: apis.SnapshotSpec{Node: node, Reason: reason, Created: noon.Add(-age)}, Status: apis.SnapshotStatus{State: apis.SnapshotGood}}
	}
	volume := func(age time.Duration) volumelist.Status {
		s := backedUp(repository.Location{Server: "b"})
		s.Usable[0].Time = noon.Add(-age)
		return s
	}
	const day = 24 * time.Hour
	e := withDefaults(volume(13*day), volume(5*time.Hour))
	e.Status.Started = noon.Add(-20 * day)
	e.Cluster.Snapshots = []apis.Snapshot{
		snapshot("a", store.OnDemand, 300*day), snapshot("a", store.Scheduled, 14*day), snapshot("b", store.Scheduled, 5*time.Hour),
	}
	if text := printed(t, e); !strings.Contains(text, "snapshots reach back 14d, backups of volumes reach back 5h to 13d") {
		t.Errorf("got %s", text)
	}
	if got := Of(judge.Of(e)).Conclusion(); got != "all is well" {
		t.Errorf("the newest snapshot is on another server: got %q", got)
	}
}
