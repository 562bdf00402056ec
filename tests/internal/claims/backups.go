package claims

// backups has the scenarios about snapshots and recovery.
var backups = []Claim{
	{
		Name: "TestSnapshots",
		Packages: []string{
			"pkg/backup", "pkg/backup/save", "pkg/backup/store", "pkg/backup/restore", "pkg/datastore/snapshotfile",
			"pkg/internal/records", "pkg/backup/versions",
		},
		Files: []string{"manifests/snapshots-crd.yaml"},
	},
	{
		Name:     "TestSnapshotsInS3",
		Packages: []string{"pkg/backup/save", "pkg/backup/store"},
		Files:    []string{"scripts/modules/versitygw"},
	},
	{Name: "TestVolumesAreBackedUpByDefault", Packages: []string{"pkg/backup/save", "pkg/admin/checks/backups", "pkg/volumes/volumelist"}},
	{Name: "TestReleaseBeginsToUploadVolumes", Files: []string{"pkg/server/rehearse_volumes.go", "pkg/process/parent.go"}, Command: "make test-upgrades"},
	{Name: "TestBackupSetup", Packages: []string{"pkg/backup/setup", "pkg/backup/s3keys"}},
	{Name: "TestBackupSetupOfSeveralServers", Packages: []string{"pkg/backup/setup"}},
	{
		Name: "TestRecoveryFromBucket",
		Packages: []string{
			"pkg/backup", "pkg/backup/save", "pkg/backup/store", "pkg/backup/restore", "pkg/volumes/catalog",
			"pkg/volumes/repository",
		},
	},
	{Name: "TestRecoveryOfThreeServers", Packages: []string{"pkg/backup/save", "pkg/backup/restore", "pkg/volumes/catalog"}},
	{Name: "TestDrill", Packages: []string{"pkg/backup/drill", "pkg/host/fencing"}},
	{Name: "TestNamespaceRestore", Packages: []string{"pkg/backup/namespace", "pkg/backup/objects"}},
	{Name: "TestUninstalledWordPressComesBack", Packages: []string{"pkg/backup/namespace", "pkg/backup/deletions"}},
	{Name: "TestRestoreWithoutSnapshotName", Packages: []string{"pkg/backup/namespace", "pkg/backup/deletions", "pkg/backup/versions", "pkg/controlplane/creations"}},
	{Name: "TestMigrationFromK3s", Packages: []string{"pkg/backup/namespace", "pkg/backup/objects"}},
	{
		Name:     "TestDatabasesSurviveDeletionAndLoss",
		Packages: []string{"pkg/backup/namespace", "pkg/volumes/internal/freezer", "pkg/volumes/internal/shadow"},
		Files: []string{
			"tests/stand-ins/postgres", "tests/stand-ins/sqlite", "scripts/stand-ins", "scripts/unpack-debian",
			"tests/internal/scenario/postgres.go", "tests/internal/scenario/standins.go",
		},
	},
	{
		Name:     "TestDeletedWordPressLosesNoPost",
		Packages: []string{"pkg/backup/namespace", "pkg/volumes/copies"},
		Files: []string{
			"examples/wordpress.yaml", "tests/stand-ins/wordpress", "tests/stand-ins/mariadb",
			"tests/internal/scenario/wordpress.go", "tests/internal/scenario/wordpress_api.go",
		},
	},
	{
		Name:  "TestWordPressCheck",
		Files: []string{"examples/wordpress-check.sh", "examples/wordpress.yaml", "tests/stand-ins/wordpress", "tests/stand-ins/mariadb"},
	},
	{
		Name:     "TestWordPressIsRecoveredFromBucket",
		Packages: []string{"pkg/volumes/internal/hook"},
		Files: []string{
			"examples/wordpress.yaml", "tests/stand-ins/wordpress", "tests/stand-ins/mariadb", "scripts/stand-ins",
			"tests/internal/browser", "tests/internal/scenario/wordpress.go",
			"tests/internal/scenario/wordpress_api.go",
		},
	},
}
