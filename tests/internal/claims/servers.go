package claims

// servers has the scenarios about the start of a server, its API, datastore, keys and settings.
var servers = []Claim{
	{Name: "TestFirstStart", Packages: []string{"pkg/daemon", "pkg/supervisor", "pkg/server", "pkg/controlplane/serviceaccount"}},
	{Name: "TestStartLogIsShort", Packages: []string{"pkg/process", "pkg/process/zaplog"}},
	{Name: "TestLoneServerIsQuiet", Packages: []string{"pkg/controlplane/apiserver"}, Files: []string{"scripts/modules/coredns"}},
	{Name: "TestSlowMachineStartsInOneProcess", Packages: []string{"pkg/supervisor"}},
	{Name: "TestOpenAPIDescribesAllResources", Packages: []string{"pkg/controlplane/apiserver"}},
	{Name: "TestExecLogsAttachPortForwardAndWatch", Packages: []string{"pkg/controlplane/listener", "pkg/internal/servehttp2"}},
	{Name: "TestMetricsAPI", Packages: []string{"pkg/controlplane/metricsapi"}, Files: []string{"manifests/metrics-server.yaml"}},
	{Name: "TestInvalidInputChangesNothing", Packages: []string{"pkg/admin/preflight", "pkg/config"}},
	{Name: "TestTruncatedDatabaseIsRejected", Packages: []string{"pkg/datastore/kine"}},
	{Name: "TestDeletedObjectsCanBeCreatedAgain", Packages: []string{"pkg/datastore/kine"}},
	{Name: "TestKillLosesNoAcknowledgedWrite", Packages: []string{"pkg/datastore/kine"}},
	{Name: "TestEtcdctlReadsSQLite", Packages: []string{"pkg/datastore/kine"}},
	{Name: "TestDiskFull", Packages: []string{"pkg/datastore/kine", "pkg/datastore/maintenance", "pkg/internal/disk", "pkg/internal/disk/diskcall"}},
	{Name: "TestServerOnEtcd", Packages: []string{"pkg/datastore/etcd", "pkg/datastore/etcdfile", "pkg/datastore/maintenance"}},
	{Name: "TestExternalDatastores", Packages: []string{"pkg/datastore", "pkg/datastore/kine"}},
	{
		Name: "TestConfigurationIsReloaded",
		Packages: []string{
			"pkg/config", "pkg/config/reload", "pkg/cluster/settings", "pkg/node/labels", "pkg/internal/nearest",
			"pkg/internal/toggle",
		},
	},
	{Name: "TestUnconfirmedConfigurationIsReverted", Packages: []string{"pkg/config/reload"}},
	{Name: "TestInvalidConfigurationDoesNotStopKelp", Packages: []string{"pkg/config", "pkg/config/reload"}},
	{Name: "TestComponentArguments", Packages: []string{"pkg/internal/arguments"}},
	{
		Name: "TestGuide",
		Packages: []string{
			"pkg/controlplane/apiserver", "pkg/controlplane/controllermanager", "pkg/controlplane/scheduler",
			"pkg/controlplane/internal/flags", "pkg/node/kubelet", "pkg/internal/arguments", "pkg/internal/document",
		},
		Files: []string{"tests/guide", "examples/autoscaling"},
	},
	{Name: "TestCertificateList", Packages: []string{"pkg/pki"}},
	{Name: "TestCertificateRotate", Packages: []string{"pkg/pki"}},
	{Name: "TestKubeconfigForOtherMachines", Packages: []string{"pkg/pki"}},
	{Name: "TestSecretsAreEncrypted", Packages: []string{"pkg/controlplane/secretsencryption", "pkg/cluster/rotation"}},
	{Name: "TestNoUnexpectedPorts", Packages: []string{"pkg/server"}},
	{Name: "TestAnonymousClientsAreRejected", Packages: []string{"pkg/controlplane/apiserver", "pkg/controlplane/listener"}},
	{Name: "TestRequestedServerNameDoesNotChangeCertificate", Packages: []string{"pkg/controlplane/listener"}},
	{Name: "TestOnlyRootCanAccessKeysAndSockets", Packages: []string{"pkg/pki", "pkg/process/localapi", "pkg/internal/sockets"}},
	{Name: "TestCISBenchmark", Packages: []string{"pkg/controlplane/apiserver"}, Files: []string{"tests/internal/cis"}},
	{
		Name:     "TestHardened",
		Packages: []string{"pkg/controlplane/apiserver", "pkg/cluster/settings"},
		Files:    []string{"tests/internal/cis"},
	},
}
