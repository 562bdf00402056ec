package restore

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

func TestRestoreAdoptsDirectoryOfEarlierSetup(t *testing.T) {
	t.Parallel()
	for second, want := range map[string]string{"/mnt/backups/": "/mnt/backups", "/srv/other": ""} {
		named := setupDirectories{}
		for server, dir := range map[string]string{"one": "/mnt/backups", "two": second} {
			named.add(snapshotfile.File{Name: server + "/" + backup.HostDir + "/etc/kelp/config.yaml.d/" + backup.SetupFile, Content: []byte("snapshots: {dir: " + dir + "}")})
		}
		named.add(snapshotfile.File{Name: "three/" + backup.ManifestsDir + "/a.d/" + backup.SetupFile, Content: []byte("kind: CronJob")})
		var p settingsPlan
		p.old.Snapshots.Dir = "/mnt/backups"
		p.adoptDirectory(named)
		if got := p.old.Snapshots; got.SharedDir != want || (got.Dir == "") != (want != "") {
			t.Errorf("with %s on the second server: got %+v", second, got)
		}
	}
}
