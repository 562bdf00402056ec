package claims

// volumes has the scenarios about volumes, their backups and standby copies.
var volumes = []Claim{
	{
		Name:     "TestVolumeKeepsDataAfterPodDeletion",
		Packages: []string{"pkg/volumes/provision", "pkg/volumes/volumedir", "pkg/volumes/copies", "pkg/volumes/retention", "pkg/volumes/volumelist"},
		Files:    []string{"manifests/local-storage.yaml"},
	},
	{
		Name:     "TestPodWaitsForThePreviousWriter",
		Packages: []string{"pkg/node/kubelet", "pkg/controlplane/apiserver", "pkg/internal/podclaims"},
	},
	{
		Name:     "TestUpdatesAndDeletionsLoseNoConfirmedWrite",
		Packages: []string{"pkg/internal/podclaims"},
		Files: []string{
			"pkg/node/kubelet/volumes_writers.go", "pkg/controlplane/apiserver/admission_writers.go",
			"pkg/controlplane/apiserver/admission_writers_limits.go",
		},
	},
	{
		Name:     "TestVolumeThatFillsItsDiskIsStopped",
		Packages: []string{"pkg/volumes/internal/runaway"},
		Files:    []string{"pkg/node/kubelet/volumes_full.go", "pkg/volumes/node/sweeper_room.go", "pkg/volumes/node/runaway.go"},
	},
	{Name: "TestVolumeIsImportedSharedAndGrown", Packages: []string{"pkg/volumes", "pkg/volumes/planning", "pkg/volumes/provision", "pkg/volumes/node"}},
	{
		Name:     "TestVolumeFollowsDataDirectory",
		Packages: []string{"pkg/volumes/provision", "pkg/volumes/volumedir"},
		Files:    []string{"tests/stand-ins/postgres", "tests/internal/scenario/postgres.go", "pkg/node/containerd/imagevolumes.go"},
	},
	{
		Name: "TestVolumeBackups",
		Packages: []string{
			"pkg/volumes", "pkg/volumes/copies", "pkg/volumes/leader", "pkg/volumes/node", "pkg/volumes/repository",
			"pkg/volumes/restic", "pkg/volumes/volumedir", "pkg/volumes/internal/confined",
			"pkg/volumes/internal/freezer", "pkg/volumes/internal/hook", "pkg/volumes/internal/job",
			"pkg/volumes/internal/operation", "pkg/volumes/internal/shadow", "pkg/volumes/internal/together",
			"pkg/volumes/internal/descent", "pkg/volumes/planning", "pkg/volumes/retention", "pkg/volumes/volumelist",
		},
		Files: []string{"scripts/restic", "scripts/old-restic", "scripts/own-apt", "pkg/node/payload/restic.go"},
	},
	{
		Name:     "TestReplicatedDatabaseGoesBack",
		Packages: []string{"pkg/volumes/replicas"},
		Files:    []string{"pkg/volumes/planning/plan_replicas.go", "pkg/cli/volume_choice.go", "tests/stand-ins/postgres"},
	},
	{
		Name: "TestStandbyCopy",
		Packages: []string{
			"pkg/volumes/standby", "pkg/volumes/standby/primary", "pkg/volumes/standby/replica",
			"pkg/volumes/internal/btrfs", "pkg/volumes/copies", "pkg/volumes/leader",
		},
		Files: []string{"tests/internal/scenario/standby.go"},
	},
	{
		Name:     "TestDeadVolumeDiskFailsOver",
		Packages: []string{"pkg/volumes/internal/diskdeath", "pkg/volumes/standby/primary"},
	},
	{
		Name:     "TestVanishedVolumeDiskFailsOver",
		Packages: []string{"pkg/volumes/internal/diskdeath", "pkg/volumes/standby/primary"},
	},
	{
		Name:     "TestWitnessAndFailoverWithoutRegistry",
		Packages: []string{"pkg/volumes/internal/prefetch"},
		Files:    []string{"pkg/volumes/leader/pairs_images.go"},
	},
	{
		Name: "TestStandbyFailover",
		Packages: []string{
			"pkg/volumes/standby", "pkg/volumes/standby/primary", "pkg/volumes/standby/replica",
			"pkg/volumes/leader", "pkg/volumes/internal/scheduling",
		},
		Files: []string{"tests/internal/scenario/standby.go", "tests/internal/pgtest"},
	},
	{Name: "TestVolumeSetup", Packages: []string{"pkg/volumes/setup"}},
	{
		Name: "TestStandbyPowerCuts",
		Packages: []string{
			"pkg/volumes/standby", "pkg/volumes/standby/primary", "pkg/volumes/standby/replica",
			"pkg/volumes/internal/btrfs",
		},
		Command: "make test-e2e E2E=TestStandbyPowerCuts",
	},
}
