package claims

// releases has the scenarios about the build, installation and upgrades.
var releases = []Claim{
	{
		Name: "TestReadme",
		Files: []string{
			"Makefile", "scripts/build", "scripts/functions.sh", "scripts/images", "scripts/payload", "scripts/run",
			"scripts/demo", "examples/site.yaml",
		},
	},
	{
		Name:     "TestPages",
		Packages: []string{"pkg/gateway/gatewayapi", "pkg/gateway/proxy/telemetry", "pkg/admin/logs", "pkg/admin/metrics"},
		Files:    []string{"install.sh", "docs/migrate.md", "tests/internal/pages"},
	},
	{
		Name:  "TestRepeatedBuildDoesNothing",
		Files: []string{"Makefile", "scripts/build", "scripts/functions.sh", "scripts/images", "scripts/payload", "scripts/progress"},
	},
	{Name: "TestDependenciesStartNoServices", Files: []string{"scripts/deps"}},
	{Name: "TestUnwellSharedServerIsReplaced", Files: []string{"tests/internal/scenario/shared.go"}},
	{Name: "TestVersionIsStamped", Packages: []string{"pkg/version"}, Files: []string{"scripts/build"}},
	{
		Name:     "TestLicensesCoverAllThatIsShipped",
		Packages: []string{"pkg/version/licenses"},
		Files: []string{
			"LICENSE", "scripts/build", "scripts/images", "scripts/payload", "scripts/licenses.sh",
			"scripts/mklicenses", "scripts/debian-parts", "scripts/restic",
		},
	},
	{
		Name: "TestInstall",
		Files: []string{
			"install.sh", "embed.go", "packaging/kelp-uninstall.sh", "packaging/remove.go", "scripts/dist",
			"scripts/build-for",
		},
	},
	{Name: "TestInstallFromClone", Files: []string{"install.sh"}},
	{
		Name: "TestInstallPackages",
		Files: []string{
			"packaging/remove.go", "packaging/package", "scripts/dist", "scripts/modules/nfpm", "scripts/sbom",
			"scripts/debian-urls", "packaging/needrestart.conf",
		},
	},
	{
		Name:     "TestOpenRC",
		Packages: []string{"pkg/internal/initsystem"},
		Files:    []string{"install.sh", "packaging/kelp.openrc", "packaging/kelp-uninstall.sh", "scripts/debs"},
	},
	{Name: "TestKillAllRemovesOnlyWhatKelpCreated", Files: []string{"packaging/kelp-killall.sh"}},
	{Name: "TestAnsible", Files: []string{"examples/ansible"}},
	{Name: "TestAnsibleWithThreeServers", Files: []string{"examples/ansible"}},
	{Name: "TestContainerImageWithDocker", Packages: []string{"pkg/process/container"}, Files: []string{"scripts/container"}},
	{
		Name:     "TestContainerImage",
		Packages: []string{"pkg/process/container"},
		Files:    []string{"scripts/container", "scripts/unpack-debian", "scripts/debian-sources"},
	},
	{
		Name:     "TestUpgrade",
		Packages: []string{"pkg/upgrade/machine", "pkg/upgrade/formats", "pkg/process/bootguard"},
		Files:    []string{"tests/cmd/fakekelp", "tests/internal/scenario/upgrade.go"},
	},
	{
		Name:     "TestUpgradeCluster",
		Packages: []string{"pkg/upgrade/cluster", "pkg/upgrade/machine", "pkg/process/bootguard"},
		Files:    []string{"manifests/upgrades-crd.yaml", "tests/cmd/fakekelp", "tests/internal/scenario/upgrade.go"},
	},
	{Name: "TestUpgradeThreeServers", Packages: []string{"pkg/upgrade/cluster"}},
	{Name: "TestRebootNodes", Packages: []string{"pkg/upgrade/cluster", "pkg/internal/restartreport"}},
	{
		Name:     "TestUpdates",
		Packages: []string{"pkg/upgrade/updates", "pkg/upgrade/releases", "pkg/upgrade/installation", "pkg/upgrade/cluster", "pkg/admin/gate"},
		Files:    []string{"scripts/releases", "scripts/mkreleases", "tests/cmd/badgateway", "tests/internal/scenario/publisher.go"},
	},
	{
		Name:     "TestUpdatesOfThreeServers",
		Packages: []string{"pkg/volumes/relocation"},
		Files:    []string{"pkg/upgrade/cluster/takeback.go", "pkg/volumes/standby/reboot.go", "pkg/volumes/standby/primary/park.go"},
	},
	{
		Name:  "TestUpdatesWithMixedApplications",
		Files: []string{"pkg/upgrade/cluster/hold.go", "tests/e2e/testdata/mixed-applications.yaml", "tests/stand-ins/mosquitto"},
	},
	{
		Name:     "TestPublishedReleases",
		Packages: []string{"pkg/upgrade/machine"},
		Files: []string{
			"install.sh", "packaging/package", "scripts/dist", "scripts/publish", "scripts/public-keys", "scripts/releases",
			"scripts/sbom", "scripts/mksbom", "scripts/mkvex", "scripts/sources", "scripts/modules/nfpm", "scripts/testdata/gh",
		},
		Command: "make test-publish",
	},
	{
		Name:     "TestReleaseHasFixtures",
		Packages: []string{"pkg/upgrade/formats/formatstest"},
		Files:    []string{"scripts/release"},
		Command:  "make test-upgrades",
	},
	{
		Name:     "TestReleaseHasFixturesOfFaults",
		Packages: []string{"pkg/upgrade/formats/formatstest"},
		Command:  "make test-upgrades",
	},
	{
		Name:     "TestReleaseHasFixturesOfTroubles",
		Packages: []string{"pkg/upgrade/formats/formatstest"},
		Command:  "make test-upgrades",
	},
	{
		Name:     "TestReleaseOfEachFormatLeavesDataThatStarts",
		Packages: []string{"pkg/upgrade/formats", "pkg/upgrade/formats/formatstest", "pkg/pki/format1", "pkg/host/datadir"},
		Command:  "make test-upgrades",
	},
	{Name: "TestReleaseRestoresSnapshotOfUpgradeByPackage", Packages: []string{"pkg/backup/save"}, Command: "make test-upgrades"},
	{Name: "TestReleaseBeforeFormat7IsRefused", Packages: []string{"pkg/upgrade/formats"}, Command: "make test-upgrades"},
	{
		Name:     "TestReleaseSharesPodsWithThisVersion",
		Packages: []string{"pkg/node/shim", "pkg/node/network/podlink"},
		Command:  "make test-upgrades",
	},
	{Name: "TestReleaseKeepsPodsOfCrun", Packages: []string{"pkg/node/shim"}, Command: "make test-upgrades"},
	{Name: "TestCrunIsUpgradedUnderDatabase", Packages: []string{"pkg/node/shim"}, Command: "make test-crun"},
	{Name: "TestRebootsLeakNothing", Packages: []string{"pkg/node/shutdown"}, Command: "make test-crun"},
	{
		Name:     "TestReleaseWithSQLiteIsUpgraded",
		Packages: []string{"pkg/upgrade/formats", "pkg/host/datadir", "pkg/datastore/snapshotfile"},
		Command:  "make test-upgrades",
	},
	{
		Name:     "TestReleaseWithEtcdIsUpgraded",
		Packages: []string{"pkg/upgrade/formats", "pkg/upgrade/cluster"},
		Command:  "make test-upgrades",
	},
	{
		Name:     "TestSiteOnARM64",
		Packages: []string{"pkg/node/payload"},
		Files:    []string{"scripts/build-for"},
		Command:  "make test-arm64",
	},
	{
		Name:     "TestVirtualMachineRunsContainerImage",
		Packages: []string{"pkg/process/container"},
		Files:    []string{"scripts/container"},
		Command:  "make test-vm",
	},
	{
		Name:     "TestOrdinaryMachine",
		Packages: []string{"pkg/volumes/internal/freezer"},
		Files:    []string{"scripts/run", "scripts/demo", "scripts/check-hosts"},
		Command:  "make test-cgroup2",
	},
}
