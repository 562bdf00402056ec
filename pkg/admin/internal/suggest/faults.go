package suggest

import (
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

// ForProblem returns what to do about a problem.
func ForProblem(e observe.Evidence, p health.Problem) []string {
	next := RepairSteps(e, p.Code)
	if next == nil && p.Remedy != "" {
		return []string{p.Remedy}
	}
	return next
}

// RepairSteps returns the commands for a fault of a disk or of the datastore, and nil for other codes.
func RepairSteps(e observe.Evidence, code health.Code) []string {
	switch code {
	case health.DiskFull:
		df := []string{"df", "-h", e.Config.DataDir}
		if dir := datastoreDir(e); dir != "" {
			df = append(df, dir)
		}
		return []string{Command(df...), code.Remedy()}
	case health.DiskReadOnly:
		return []string{"find out why the kernel made it read-only: dmesg | grep -iE 'remount|i/o error'", "mount it writable, then " + RestartKelp(e)}
	case health.DiskFailing:
		return []string{"the disk reports errors: dmesg | grep -i 'i/o error'", code.Remedy()}
	case health.DatastoreDamaged:
		return replaceData(e)
	}
	return nil
}

// datastoreDir returns the directory of the datastore, or "" if this machine has none.
func datastoreDir(e observe.Evidence) string {
	switch e.Datastore.Kind {
	case config.DatastoreEtcd:
		return e.Config.Paths().Etcd
	case config.DatastoreSQLite:
		return e.Config.Paths().SQLite
	}
	return ""
}

// replaceData returns how to replace damaged data: with that of other servers, or with a snapshot.
func replaceData(e observe.Evidence) []string {
	if e.Datastore.Kind == config.DatastoreEtcd && len(e.Servers) > 0 {
		dir := datastoreDir(e)
		return []string{"move the damaged data away, and kelp gets it from the other servers: systemctl stop kelp; " +
			Command("mv", dir, filepath.Join("/root", "damaged-etcd")) + "; systemctl start kelp"}
	}
	return []string{"kelp snapshot list", "restore the newest snapshot: systemctl stop kelp; kelp snapshot restore SNAPSHOT && systemctl start kelp"}
}
