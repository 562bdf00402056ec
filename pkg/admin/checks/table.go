package checks

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/checks/addons"
	"github.com/kelp-project/kelp/pkg/admin/checks/admission"
	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/checks/control"
	"github.com/kelp-project/kelp/pkg/admin/checks/network"
	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/checks/outage"
	"github.com/kelp-project/kelp/pkg/admin/checks/process"
	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/checks/storage"
	"github.com/kelp-project/kelp/pkg/admin/checks/unused"
	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/explain/refusals"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
)

// Check is a row of the table.
type Check struct {
	Run  func(observe.Evidence) []issue.Issue
	Kind Kind
	// Needs are the sources without which it proves nothing. If one was not read, its objects are unknown, and the
	// alerts with its Codes do not end.
	Needs []observe.Source
	Codes []health.Code
}

// Kind says when a check runs, and how its issues count.
type Kind int

// The kinds.
const (
	OfCluster      Kind = iota
	OfMachine           // also works without the API
	OfApplications      // the status counts its warnings and problems
	// Only the doctor runs the checks of these two kinds, which can find no problem.
	ClusterAdvice
	MachineAdvice
)

type (
	needs = []observe.Source
	codes = []health.Code
)

var (
	clusterProblem = codes{issue.ClusterProblem}
	ofWorkloads    = codes{issue.WorkloadDown, issue.WorkloadUnstable, issue.RolloutStuck, issue.JobFailed, issue.CronJobFailing}
)

// All has the checks in the order in which the doctor prints their issues.
var All = []Check{
	{checkHost, OfMachine, needs{"host"}, nil},
	{checkProcess, OfMachine, needs{"process"}, nil},
	{nodes.CheckDisks, OfMachine, needs{"process"}, nil},
	{nodes.CheckCertificates, OfMachine, needs{"pki"}, nil},
	{control.CheckDatastore, OfMachine, needs{"datastore"}, codes{issue.ClusterProblem, issue.EtcdMemberFailing}},
	{control.CheckAPI, OfMachine, needs{"datastore"}, nil},
	{nodes.CheckMachines, OfMachine, needs{"machines", "nodes", "datastore"}, codes{issue.NodeLost, issue.EtcdMemberFailing}},
	{network.CheckPaths, OfMachine, needs{"process"}, nil},
	{network.CheckFloating, OfMachine, needs{"machines", "nodes"}, codes{issue.ClusterProblem, issue.AddressUnheld}},

	{alerting(admission.Check), OfCluster, needs{"webhooks", "apiservices", "writes", "backends"}, clusterProblem},
	{alerting(control.CheckControllers), OfCluster, needs{"permissions", "leases", "deployments", "writes"}, clusterProblem},
	{nodes.Check, OfCluster, needs{"nodes", "reach"}, codes{issue.NodeLost, issue.NodePressure}},
	{alerting(nodes.CheckTunnels), OfCluster, needs{"nodes", "kubelets"}, clusterProblem},
	{alerting(network.Check), OfCluster, needs{"nodes", "kubelets"}, clusterProblem},
	{alerting(network.CheckDNS), OfCluster, needs{"dns", "deployments", "backends", "endpointslices"}, clusterProblem},
	{storage.Check, OfCluster, needs{"storage", "nodes", "persistentvolumes"}, clusterProblem},
	{alerting(storage.CheckImages), OfCluster, needs{"images"}, clusterProblem},
	{alerting(storage.CheckLonghorn), OfCluster, needs{"storage", "pods", "deployments"}, clusterProblem},
	{backups.CheckVolumeBackups, OfCluster, needs{"volumes"}, codes{health.VolumeBackupFailed, issue.VolumeLost}},
	{backups.CheckStandbys, OfCluster, needs{"volumes"}, nil},

	{workloads.Check, OfApplications, slices.Concat(workloads.Needs, needs{"nodes", "events", "namespaces"}), ofWorkloads},
	{workloads.CheckClaims, OfApplications, needs{"persistentvolumeclaims"}, nil},
	{sites.CheckServed, OfApplications, needs{"backends", "persistentvolumeclaims"}, nil},
	{sites.Check, OfApplications, sites.Needs, codes{issue.SiteDown}},
	{sites.CheckServices, OfApplications, needs{"backends", "pods", "nodes", "routes", "networkpolicies"}, codes{issue.ServiceDown}},
	{sites.CheckWebsites, OfApplications, needs{"certificates"}, codes{issue.SiteCertificate}},
	{sites.CheckTLSSecrets, OfApplications, needs{"routes", "ingresses"}, codes{issue.SiteCertificate}},
	{workloads.CheckDeletions, OfApplications, needs{"namespaces", "persistentvolumeclaims"}, nil},
	{addons.CheckManifests, OfApplications, needs{"addons"}, nil},
	{addons.CheckCharts, OfApplications, needs{"helmcharts", "helmchartconfigs"}, nil},
	{addons.CheckAnnotations, OfApplications, needs{"namespaces"}, nil},
	{addons.CheckAbsent, OfApplications, needs{"deployments", "pods"}, nil},
	{addons.CheckConditions, OfApplications, needs{"conditions", "events"}, codes{issue.ObjectNotReady}},
	{refusals.Check, ClusterAdvice, needs{"refusals"}, nil},
	{backups.CheckSnapshots, OfCluster, needs{"snapshots"}, codes{health.SnapshotOverdue}},

	{process.CheckBoot, MachineAdvice, needs{"unit"}, nil},
	{network.CheckOpenPorts, MachineAdvice, needs{"ports"}, nil},
	{network.CheckHiddenListeners, MachineAdvice, needs{"ports"}, nil},
	{network.CheckSearchDomains, ClusterAdvice, needs{"dns"}, nil},
	{unused.CheckStrays, ClusterAdvice, needs{"storage"}, nil},
	{outage.Check, ClusterAdvice, needs{"failover"}, nil},
	{unused.CheckUnused, ClusterAdvice, needs{"kept"}, nil},
	{workloads.CheckRoleSelectors, ClusterAdvice, needs{"daemonsets"}, nil},
	{network.CheckOtherLoadBalancers, ClusterAdvice, needs{"pods"}, nil},
	{sites.CheckClosedServices, ClusterAdvice, needs{"sockets"}, nil},
	{backups.CheckPlace, OfCluster, needs{"machines"}, nil},
	{backups.CheckUnattended, ClusterAdvice, needs{"process"}, nil},
	{nodes.CheckUpgradeRequests, OfCluster, needs{"upgrades"}, codes{issue.UpgradeFailed}},
}
