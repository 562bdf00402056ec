//go:build e2e

package e2e

import (
	"path"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// A database keeps its data in a claim at the parent of the image's VOLUME, unless that claim is read-only. Its
// data follows the data directory to another disk, and is still there when the old one is gone.
func TestVolumeFollowsDataDirectory(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("moving"), "")
	s.MustStartKelp(t)
	s.ImportStandIns(t, scenario.PostgresImage)
	db := scenario.Postgres{Namespace: "default", Name: "postgres"}
	const data = "/var/lib/postgresql/data"

	s.Apply(t, strings.Replace(db.Manifest(), "mountPath: "+data, "mountPath: "+path.Dir(data), 1))
	db.Query(t, s, "create table below as select 'in the claim' as text")
	s.MustKubectl(t, "delete", "pod", "postgres-0")
	expectIn(t, db.Query(t, s, "select text from below"), "in the claim")

	// A VOLUME that still hides a claim is reported, as in a container that an earlier release has started.
	s.Apply(t, strings.Replace(db.Manifest(), "mountPath: "+data, "readOnly: true, mountPath: "+path.Dir(data), 1))
	s.AwaitDiagnosis(t, scenario.VolumesBack, "problem", "default/data-postgres-0 does not reach its volume", data)
	expectIn(t, s.MustShell(t, "kelp volume list"), data)
	s.AwaitOutputWithin(t, scenario.VolumesBack, "kelp status -o json | grep -o volume-hidden | sort -u", "volume-hidden")
	db.Query(t, s, "create table hidden as select 'kept' as text")
	expectIn(t, s.MustShell(t, "kelp volume backup data-postgres-0 2>&1"), "is not complete", data)
	expectIn(t, s.MustShell(t, "! kelp volume restore data-postgres-0 2>&1"), "stopping its pods would delete data")
	expectIn(t, db.Query(t, s, "select text from hidden"), "kept")
	s.MustShell(t, "kelp kubectl delete statefulset/postgres pvc/data-postgres-0")
	s.AwaitOutput(t, "kelp volume list --deleted -o name | wc -l", "1")
	s.MustShell(t, "kelp volume purge data-postgres-0") // otherwise the next claim would wait for this data

	s.Apply(t, strings.Replace(db.Manifest(), "mountPath: "+data, "mountPath: /elsewhere", 1))
	s.AwaitDiagnosis(t, scenario.VolumesBack, "warning", "default/postgres writes to", data)
	s.MustShell(t, "kelp kubectl delete statefulset/postgres pvc/data-postgres-0")

	s.Apply(t, db.Manifest())
	db.Query(t, s, "create table marks as select 'before' as text")
	s.MountDisk(t, "/mnt/ssd", "8G")
	s.MustShell(t, "mkdir -p /root/scripts; kelp packaging /root/scripts; install /root/scripts/kelp-killall.sh /usr/local/sbin")
	s.RunBlock(t, "updates.md", "move-data", nil)
	s.AwaitOutputWithin(t, scenario.Ready, "kelp kubectl get pv -o jsonpath={..local.path} | cut -d/ -f1-5", "/mnt/ssd/kelp/storage")
	db.Query(t, s, "insert into marks values ('after')")
	s.MustShell(t, "rm -r "+scenario.DataDir+"/storage; kelp kubectl delete pod postgres-0")
	if got := db.Query(t, s, "select string_agg(text, ' ') from marks"); got != "before after" {
		t.Errorf("the database has the marks %q", got)
	}
	db.CheckFiles(t, s)
	s.MustShell(t, "kelp volume backup data-postgres-0")
	s.AwaitNoFinding(t, "problem", "volume")
	s.AwaitNoFinding(t, "warning", "has no PersistentVolume")
}
