package claims

// clusters has the scenarios about joins, several servers and failover.
var clusters = []Claim{
	{
		Name: "TestAgent",
		Packages: []string{
			"pkg/agent", "pkg/cluster/join", "pkg/cluster/loadbalancer", "pkg/cluster/registry",
			"pkg/cluster/tunnel", "pkg/addons/clusterdns", "pkg/host/membership", "pkg/internal/pipe",
			"pkg/node/network", "pkg/node/networkpolicy",
		},
	},
	{Name: "TestTokensAndNames", Packages: []string{"pkg/cluster/join", "pkg/cluster/token", "pkg/cluster/registry"}},
	{
		Name:     "TestAutoscaling",
		Packages: []string{"pkg/cluster/join/userdata", "pkg/cluster/machines"},
		Files:    []string{"scripts/cloud-init"},
	},
	{Name: "TestRoleChange", Packages: []string{"pkg/cluster/role", "pkg/cluster/machines", "pkg/host/membership"}},
	{
		Name: "TestThreeServers",
		Packages: []string{
			"pkg/datastore/etcd", "pkg/datastore/migrate", "pkg/datastore/voters", "pkg/cluster/election",
			"pkg/cluster/join/bundle", "pkg/cluster/loadbalancer", "pkg/cluster/rotation", "pkg/cluster/state",
			"pkg/cluster/token",
		},
	},
	{
		Name:     "TestServersKilledWhileJoining",
		Packages: []string{"pkg/datastore/migrate", "pkg/datastore/voters", "pkg/cluster/join", "pkg/cluster/join/bundle"},
	},
	{Name: "TestReplacementJoinsRightAfterEviction", Packages: []string{"pkg/cluster/machines", "pkg/datastore/voters"}},
	{Name: "TestCopiesOfMachines", Packages: []string{"pkg/cluster/identity", "pkg/cluster/rejoin", "pkg/host/fencing"}},
	{Name: "TestLostMajority", Packages: []string{"pkg/cluster/rejoin", "pkg/host/fencing", "pkg/backup/restore"}},
	{Name: "TestStopWithoutQuorumIsClean", Packages: []string{"pkg/datastore/etcd", "pkg/cluster/election"}},
	{
		Name:     "TestSilentNode",
		Packages: []string{"pkg/node/peers", "pkg/cluster/failover"},
		Files:    []string{"tests/internal/website"},
	},
	{Name: "TestPodsOfDeadNodeAreReplaced", Packages: []string{"pkg/cluster/failover"}},
	{Name: "TestNoFalseAlarms", Packages: []string{"pkg/node/peers", "pkg/cluster/failover"}},
	{Name: "TestNodeLost", Packages: []string{"pkg/admin/lost", "pkg/cluster/machines", "pkg/volumes", "pkg/volumes/planning"}},
	{
		Name: "TestChaos",
		Packages: []string{
			"pkg/cluster/election", "pkg/cluster/failover", "pkg/cluster/rejoin", "pkg/datastore/etcd",
			"pkg/datastore/voters", "pkg/node/floating", "pkg/node/peers", "pkg/volumes/leader",
			"pkg/volumes/standby", "pkg/backup/drill",
		},
		Files:   []string{"tests/internal/faults"},
		Command: "make test-chaos",
	},
	{
		Name:     "TestCarelessUser",
		Packages: []string{"pkg/admin/lost", "pkg/backup/deletions", "pkg/host/disks", "pkg/node/limits", "pkg/volumes/copies", "pkg/volumes/node"},
		Files:    []string{"tests/internal/hosts/limits.go", "tests/internal/pgtest/failures.go", "tests/cmd/web/leak.go"},
		Command:  "make test-careless",
	},
}
