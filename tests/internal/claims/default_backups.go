package claims

// defaultBackups has the scenarios about the backups of a cluster in which nobody has set any up.
var defaultBackups = []Claim{
	{
		Name:     "TestDroppedTableComesBackWithoutSetup",
		Packages: []string{"pkg/backup/save", "pkg/node/payload", "pkg/volumes/restic", "pkg/admin/checks/backups"},
		Files:    []string{"scripts/restic", "tests/stand-ins/postgres", "tests/internal/scenario/postgres.go"},
	},
	{
		Name:     "TestBackupsSurviveTheLossOfEachServer",
		Packages: []string{"pkg/backup/save", "pkg/volumes/copies"},
		Files:    []string{"pkg/volumes/planning/rescue.go"},
	},
	{
		Name:     "TestDeletedObjectsAreKept",
		Packages: []string{"pkg/backup/deletions"},
		Files:    []string{"pkg/cli/snapshot_deleted.go", "pkg/server/components_deletions.go"},
	},
	{
		Name:     "TestBackupsLeaveRoomOnASmallDisk",
		Packages: []string{"pkg/backup/save", "pkg/backup/store"},
		Files:    []string{"pkg/internal/disk/space.go"},
	},
}
