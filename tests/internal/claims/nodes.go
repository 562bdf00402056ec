package claims

// nodes has the scenarios about the runtime, the network and the host of a node.
var nodes = []Claim{
	{Name: "TestPodsKeepRunningWhileKelpIsStopped", Packages: []string{"pkg/daemon", "pkg/node/containerd", "pkg/node/shim"}},
	{Name: "TestPodsRestartAfterReboot", Packages: []string{"pkg/node/shutdown"}},
	{Name: "TestOnlyNodeRecoversFromCanceledShutdown", Packages: []string{"pkg/node/shutdown"}, Files: []string{"pkg/node/containerd/sandboxes.go"}},
	{Name: "TestShutdownStopsPodsInOrder", Packages: []string{"pkg/node/shutdown"}},
	{
		Name:     "TestFailedNodeLeavesTheControlPlaneRunning",
		Packages: []string{"pkg/node/kubelet", "pkg/supervisor", "pkg/internal/document"},
	},
	{
		Name: "TestSharedShims",
		Packages: []string{
			"pkg/node/shim", "pkg/node/shim/shimclient", "pkg/process/timerslack", "pkg/internal/threads",
			"cmd/kelp-shim",
		},
	},
	{Name: "TestNewInstallationUsesCrun", Packages: []string{"pkg/node/shim", "pkg/node/shim/shimclient", "pkg/node/containerd"}},
	{Name: "TestContainerOutsideItsCgroupRunsOnce", Packages: []string{"pkg/node/shim"}},
	{Name: "TestRuntimeLosesItsFiles", Packages: []string{"pkg/node/containerd", "pkg/node/images/layers"}},
	{Name: "TestContainersGetTheirLimitsBack", Packages: []string{"pkg/node/limits"}},
	{
		Name:     "TestServicesOfTheHostAndWatchdog",
		Packages: []string{"pkg/process/logstream", "pkg/host/changes", "pkg/cluster/clocks"},
		Files:    []string{"packaging/kelp.service"},
	},
	{Name: "TestDisksFillAndHang", Packages: []string{"pkg/host/disks", "pkg/node/filelimits"}},
	{Name: "TestCgroupDriverOfTheMachine", Packages: []string{"pkg/node/shim", "pkg/node/pids", "pkg/volumes/internal/freezer"}},
	{Name: "TestGreedyPodsLeaveProcessesForOthers", Packages: []string{"pkg/node/pids"}, Files: []string{"pkg/node/kubelet/machine.go"}},
	{Name: "TestSiteIsServedWithContainerdOfDebian", Packages: []string{"pkg/node/hostruntime"}},
	{Name: "TestNodeSwitchesToTheRuntimeOfTheHostAndBack", Packages: []string{"pkg/node/hostruntime", "pkg/node/links"}},
	{Name: "TestPowerCuts", Packages: []string{"pkg/node/images/layers"}},
	{
		Name:     "TestPodsOnDifferentNodesReachEachOther",
		Packages: []string{"pkg/node/network", "pkg/node/network/podlink", "pkg/node/proxy"},
		Files:    []string{"scripts/modules/cni"},
	},
	{
		Name:     "TestDualStack",
		Packages: []string{"pkg/node/network", "pkg/node/network/podlink", "pkg/node/networkpolicy", "pkg/node/proxy"},
		Files:    []string{"scripts/modules/cni"},
	},
	{Name: "TestBringYourOwnCNI", Packages: []string{"pkg/node/network", "pkg/node/links", "pkg/node/proxy"}},
	{Name: "TestBlockedPaths", Packages: []string{"pkg/node/paths", "pkg/node/firewall"}},
	{Name: "TestTwoNetworks", Packages: []string{"pkg/node/network", "pkg/internal/netevents", "pkg/admin/preflight"}},
	{Name: "TestServersOverVPN", Packages: []string{"pkg/internal/netevents"}, Files: []string{"tests/internal/hosts/vpn.go"}},
	{Name: "TestDebugLogHasNoSecrets", Files: []string{"pkg/process/klog.go", "pkg/node/containerd/log.go"}},
	{Name: "TestHostWithoutDefaultRoute", Packages: []string{"pkg/config", "pkg/node/network"}},
	{
		Name:     "TestHostChanges",
		Packages: []string{"pkg/config/reload", "pkg/node/kubelet"},
		Files:    []string{"scripts/modules/coredns"},
	},
	{Name: "TestProxyIsOnlyForTheOutside", Packages: []string{"pkg/process", "pkg/host/membership"}},
	{Name: "TestYear", Packages: []string{"pkg/pki", "pkg/admin/alerts"}, Files: []string{"tests/internal/witness"}, Command: "make test-year"},
	{
		Name: "TestCalendar",
		Packages: []string{
			"pkg/process/clock", "pkg/pki", "pkg/gateway/certificates", "pkg/backup/save", "pkg/backup/store",
			"pkg/volumes/repository", "pkg/volumes/copies", "pkg/admin/history/recorder",
		},
		Files:   []string{"scripts/modules/pebble"},
		Command: "make year-calendar",
	},
	{
		Name:     "TestVirtualMachineWithCgroupV2",
		Packages: []string{"pkg/process/clock", "pkg/node/network", "pkg/node/kubelet", "pkg/pki"},
		Files:    []string{"tests/internal/vm", "scripts/vmdisk", "scripts/unpack-debian"},
		Command:  "make test-vm",
	},
	{
		Name:     "TestVirtualMachineIsUpdated",
		Packages: []string{"pkg/node/limits", "pkg/node/floating", "pkg/node/network"},
		Files:    []string{"tests/internal/vm", "scripts/vmdisk"},
		Command:  "make test-vm",
	},
	{
		Name:     "TestVirtualMachineWith512MB",
		Packages: []string{"pkg/internal/memory", "pkg/process"},
		Files:    []string{"tests/internal/vm", "scripts/vmdisk"},
		Command:  "make test-vm",
	},
}
