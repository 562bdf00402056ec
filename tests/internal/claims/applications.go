package claims

// applications has the scenarios about manifests, charts and images.
var applications = []Claim{
	{
		Name:     "TestDeployApplicationFromManifestsDirectory",
		Packages: []string{"pkg/addons/manifests", "pkg/addons/servicelb", "pkg/node/proxy"},
	},
	{
		Name:     "TestEverydayTasks",
		Packages: []string{"pkg/addons/servicelb", "pkg/gateway/ingress"},
		Files:    []string{"tests/cmd/web/peer.go", "tests/stand-ins/postgres"},
	},
	{Name: "TestRepositoryIsAppliedAndPruned", Packages: []string{"pkg/admin/checks/addons", "pkg/admin/observe/references"}},
	{Name: "TestLogsOutliveTheirPods", Packages: []string{"pkg/node/podlogs", "pkg/admin/logs"}},
	{Name: "TestVolumeOnSecondDisk", Packages: []string{"pkg/host/nodepaths"}},
	{Name: "TestManifestsConverge", Packages: []string{"pkg/addons/manifests", "pkg/internal/watch"}},
	{Name: "TestManifestsKeepBoundClaims", Packages: []string{"pkg/addons/manifests"}},
	{Name: "TestManifestsChangeWhileKelpIsStopped", Packages: []string{"pkg/addons/manifests"}},
	{Name: "TestInvalidManifestDoesNotBlockOthers", Packages: []string{"pkg/addons/manifests"}},
	{Name: "TestManifestsHaveAddons", Packages: []string{"pkg/addons/manifests"}, Files: []string{"manifests/addons-crd.yaml"}},
	{Name: "TestManifestsReplaceObjects", Packages: []string{"pkg/addons/manifests"}},
	{Name: "TestDisabledComponentsAreRemoved", Packages: []string{"pkg/addons/manifests", "pkg/internal/toggle"}},
	{
		Name:     "TestPackagedComponentsCanBePatched",
		Packages: []string{"pkg/addons/manifests"},
		Files:    []string{"manifests/coredns.yaml"},
	},
	{
		Name:     "TestHelmChartIsInstalled",
		Packages: []string{"pkg/addons/helm", "pkg/addons/helm/release", "pkg/addons/helm/charttest"},
		Files:    []string{"manifests/helm-crd.yaml", "tests/internal/scenario/charts.go"},
	},
	{
		Name:     "TestHelmChartsOfK3s",
		Packages: []string{"pkg/addons/helm", "pkg/addons/helm/release", "pkg/gateway/traefik/values"},
		Files:    []string{"manifests/helm-crd.yaml", "tests/internal/scenario/charts.go"},
	},
	{
		Name:     "TestImageArchivesAreImportedWhileKelpRuns",
		Packages: []string{"pkg/node/images", "pkg/node/images/archive", "pkg/node/images/imageref", "pkg/internal/watch"},
	},
	{Name: "TestImportedImages", Packages: []string{"pkg/cluster/imagestore", "pkg/node/images", "pkg/node/containerd/imported"}},
	{
		Name:     "TestRegistryMirrorWithCredentials",
		Packages: []string{"pkg/node/containerd"},
		Files:    []string{"tests/internal/scenario/registry.go"},
	},
	{
		Name:     "TestRealAddons",
		Packages: []string{"pkg/node/links", "pkg/controlplane/internal/coexist", "pkg/internal/placeholder"},
		Files: []string{
			"scripts/modules/addons", "examples/metrics-server-patch.yaml", "tests/e2e/testdata/real-traefik.yaml",
		},
		Command: "make test-addons",
	},
}
