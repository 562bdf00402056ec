package server

import (
	"context"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/addons/clusterdns"
	"github.com/kelp-project/kelp/pkg/addons/helm"
	"github.com/kelp-project/kelp/pkg/addons/manifests"
	"github.com/kelp-project/kelp/pkg/addons/servicelb"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/cluster/clocks"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/rejoin"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/cluster/tunnel"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/apiserver"
	"github.com/kelp-project/kelp/pkg/controlplane/controllermanager"
	"github.com/kelp-project/kelp/pkg/controlplane/scheduler"
	"github.com/kelp-project/kelp/pkg/controlplane/serviceaccount"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/host/changes"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/node/labels"
	"github.com/kelp-project/kelp/pkg/node/network/podlink"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/process/timerslack"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
	volumenode "github.com/kelp-project/kelp/pkg/volumes/node"
	"github.com/kelp-project/kelp/pkg/volumes/provision"
)

// datastoreGrace is how long a stop waits for a datastore that is still replaying its log, which
// etcd and SQLite cannot interrupt. Both recover as after a crash, but the next start is faster if
// they were closed.
const datastoreGrace = 4 * time.Second

// components lists what a server runs.
func components(s *subsystems) []supervisor.Component {
	return slices.Concat(processComponents(s), drillComponents(s), datastoreComponents(s), afterMigrations(s, slices.Concat(
		controlPlaneComponents(s), clusterComponents(s), snapshotComponents(s), restoreComponents(s), volumeJobs(s), s.alerts.addTo(leaderComponents(s)), nodeComponents(s))))
}

func processComponents(s *subsystems) []supervisor.Component {
	return []supervisor.Component{
		{Name: names.Memory, Run: process.AdaptGC},
		disks.Watch(s.writingConfig, volumenode.StaticInUse),
		{Name: names.Timers, Run: timerslack.Merger{Disabled: s.config.DisableTimerSlack}.Run},
		node.HostChanges(s.config, s.reloader.SetHostChanges, changes.LocalTimeZone()),
		{Name: names.Clock, Run: func(ctx context.Context) error { return s.clock.Run(ctx, s.restart) }},
		s.history.Meter.Component(),
		{Name: names.ConfigReload, Run: s.reloader.Run, Message: s.reloader.StatusMessage},
		{Name: names.Certificates, Essential: true, Once: true, Run: s.pki.Ensure},
		{Name: names.CertificateRenewal, After: []string{names.Certificates}, Run: s.pki.Run},
		node.FloatingAddresses(s.announcer, names.Certificates),
	}
}

func datastoreComponents(s *subsystems) []supervisor.Component {
	store := supervisor.Component{
		Name: names.Datastore, Essential: true, After: []string{names.Certificates},
		Run: recordRemoval(s.config, s.datastore.Run), Ready: s.datastore.Ready, AbandonStartAfter: datastoreGrace,
	}
	var list []supervisor.Component
	if s.etcdBalancer != nil {
		store.After = append(store.After, names.EtcdLoadBalancer)
		list = append(list, supervisor.Component{
			Name: names.EtcdLoadBalancer, Essential: true, After: []string{names.Certificates}, Run: s.etcdBalancer.Run, Ready: s.etcdBalancer.Listening,
		})
	}
	list = append(list, store)
	if datastore.Kind(s.config) != config.DatastoreExternal {
		list = append(list, supervisor.Component{
			Name: names.DatastoreQuota, After: []string{names.Datastore},
			Run: s.maintenance.Watch, Ready: s.maintenance.Ready, Message: s.maintenance.Summary,
		})
	}
	if datastore.Kind(s.config) == config.DatastoreEtcd {
		list = append(list, supervisor.Component{Name: names.Defragmentation, After: []string{names.Datastore}, Run: s.maintenance.Maintain})
	}
	return list
}

func newEgress(s *subsystems) *tunnel.Egress {
	egress := tunnel.NewEgress(s.tunnels, s.config.Paths().EgressSocket, s.machines.Machines.NodeOf)
	if s.drill != nil {
		egress.Permit = drill.NewFirewall(*s.drill, s.config).Permit
	}
	return egress
}

func controlPlaneComponents(s *subsystems) []supervisor.Component {
	egress := newEgress(s)
	user := manifests.New(s.config, s.kubeconfig)
	list := []supervisor.Component{
		{Name: names.APIListener, Essential: true, After: []string{names.Certificates}, Run: s.listener.Run, Ready: s.listener.Ready},
		{Name: names.EgressSelector, Essential: true, Run: egress.Run, Ready: egress.Ready},
		{
			Name: names.APIServer, Essential: true, After: []string{names.Datastore, names.APIListener, names.EgressSelector, names.CAAdoption, names.SecretsKeys},
			Run: s.apiServer.Run, Ready: s.apiServer.Ready, AbandonStartAfter: supervisor.StartGrace, AbandonIf: s.apiServer.Withdrawing,
		},
		{
			Name: names.Manifests, After: []string{names.APIServer}, Wants: []string{names.Images},
			Waits: s.waitForDiscovery(), Run: user.Run, Ready: user.Ready,
		},
	}
	if apiserver.UserManagesEncryption(s.config) {
		const reason = "args.apiserver has an encryption-provider-config"
		return append(list, supervisor.Skipped(names.SecretsKeys, reason), supervisor.Skipped(names.SecretsEncryption, reason))
	}
	return append(list,
		supervisor.Component{Name: names.SecretsKeys, Essential: true, After: []string{names.Datastore, names.CAAdoption}, Once: true, Run: s.encryption.Ensure},
		supervisor.Component{Name: names.SecretsEncryption, After: []string{names.APIServer}, Run: s.encryption.Run, Message: s.encryption.StatusMessage})
}

// clusterComponents lists the components that connect this server with other machines.
func clusterComponents(s *subsystems) []supervisor.Component {
	follower := newCAFollower(s)
	servers := &serverList{
		config: s.config, datastore: s.datastore, machines: s.machines.Machines, balancer: s.etcdBalancer,
		restart: s.restart, lockRestart: follower.AcquireRestartLock, usesProxy: process.UsesProxy,
	}
	list := []supervisor.Component{
		{Name: names.JoinToken, Essential: true, After: []string{names.Certificates}, Once: true, Run: func(context.Context) error { return token.Ensure(s.config) }},
		// The API server cannot authenticate nodes without the registry, and an evicted server must stop.
		{Name: names.MachineRegistry, Essential: true, After: []string{names.Datastore}, Run: s.machines.Run, Ready: s.machines.Ready, Message: s.machines.Message},
		{Name: names.UserCertificates, After: []string{names.Datastore, names.CAAdoption}, Run: s.users.Run},
		{
			Name: names.JoinAPI, After: []string{names.Datastore, names.APIListener, names.JoinToken},
			Waits: s.waitForJoinAPI(), Run: s.join.Run, Ready: s.join.Ready,
		},
		{Name: names.ServerList, After: []string{names.Datastore}, Run: servers.Run},
		{Name: names.CAAdoption, Essential: true, After: []string{names.Datastore, names.JoinToken}, Once: true, Run: follower.CatchUp},
		{Name: names.ImageStore, After: []string{names.Datastore}, Run: s.images.Run, Message: s.images.Message},
		{Name: names.CARotation, After: []string{names.APIServer}, Run: follower.Run},
	}
	if datastore.Kind(s.config) == config.DatastoreEtcd {
		monitor := rejoin.NewMonitor(s.config, s.datastore, s.documents, s.restart)
		list = append(list, supervisor.Component{Name: names.Fencing, After: []string{names.APIListener}, Run: monitor.Run, Ready: monitor.Ready, Message: monitor.Message})
	}
	if datastore.Kind(s.config) == config.DatastoreSQLite {
		nodes := machines.NewServerNodes(s.nodes, s.connect, s.documents, s.machines.Machines)
		list = append(list, supervisor.Component{Name: names.NodeFinalizers, After: []string{names.APIServer}, Once: true, Run: nodes.ReleaseAll})
	}
	return list
}

func snapshotComponents(s *subsystems) []supervisor.Component {
	list := []supervisor.Component{
		{Name: names.Snapshots, After: []string{names.APIServer}, Run: s.snapshots.Sync, Message: s.snapshots.Summary},
		// It does not wait for the API server, so that it also sees the first deletion after a restore.
		{Name: names.DeletedObjects, After: []string{names.Datastore, names.CAAdoption}, Run: s.deletions.Run, Ready: s.deletions.Ready},
	}
	if s.config.Snapshots.EveryServer {
		list = append(list, snapshotSchedule(s))
	}
	return append(list, supervisor.Component{
		Name: names.SnapshotUpload, After: []string{names.APIServer},
		Run: s.snapshots.Upload, Ready: s.snapshots.UploadError, Enabled: s.uploads,
	})
}

func snapshotSchedule(s *subsystems) supervisor.Component {
	return supervisor.Component{
		Name: names.SnapshotSchedule, After: []string{names.APIServer},
		Run: s.snapshots.Run, Ready: s.snapshots.Ready, Enabled: s.scheduledSnapshots,
	}
}

// leaderComponents lists the leader election and the components that run only on the leader. All of
// them can stop and start again.
func leaderComponents(s *subsystems) []supervisor.Component {
	kind := datastore.Kind(s.config)
	list := slices.Concat(controllers(s), addons(s), gatewayComponents(s), volumeOperations(s))
	list = append(list, ephemeralNodes(s), lostNodes(s), podFailover(s), replicaSpread(s), imageUse(s), s.history.Component())
	list = append(list, supervisor.Component{
		Name: names.ClockDrift, After: []string{names.APIServer},
		Run: clocks.Monitor{Node: s.config.Node.Name, Connect: s.connect, Documents: s.documents, Kubeconfig: s.kubeconfig}.Run,
	})
	if !s.config.Snapshots.EveryServer {
		list = append(list, snapshotSchedule(s))
	}
	if !apiserver.UserManagesEncryption(s.config) {
		list = append(list, supervisor.Component{Name: names.SecretsReencrypter, After: []string{names.APIServer}, Run: s.encryption.RunLeader})
	}
	if kind == config.DatastoreEtcd {
		nodes := machines.NewServerNodes(s.nodes, s.connect, s.documents, s.machines.Machines)
		members := voters.New(voters.Options{Connect: s.datastore.Client, Grace: time.Duration(s.config.Datastore.VoterGrace), Nodes: nodes})
		list = append(list, supervisor.Component{
			Name: names.EtcdVoters, After: []string{names.APIServer}, Run: func(ctx context.Context) error { return nodes.Run(ctx, members.Run) },
		})
	}
	for i := range list {
		list[i].LeaderOnly = true
	}
	if kind == config.DatastoreSQLite {
		return append(list, supervisor.Skipped(names.LeaderElection, "a cluster with SQLite has one server"))
	}
	return append(list, supervisor.Component{
		Name: names.LeaderElection, After: []string{names.Datastore, names.APIListener},
		Waits: s.waitForServing(), Run: s.election.Run, Ready: s.election.Ready, Elects: s.election,
	})
}

func controllers(s *subsystems) []supervisor.Component {
	paths := s.config.Paths()
	isSingle := datastore.Kind(s.config) == config.DatastoreSQLite
	manager := controllermanager.New(s.config, controllermanager.Inputs{Paths: paths, Single: isSingle, Creations: &s.creations})
	sched := scheduler.New(s.config, scheduler.Inputs{Paths: paths})
	list := []supervisor.Component{
		{
			Name: names.ControllerManager, After: []string{names.APIServer}, Waits: s.waitForDiscovery(),
			Run: manager.Run, Ready: manager.Ready, AbandonStartAfter: supervisor.StartGrace,
		},
		{Name: names.Scheduler, After: []string{names.APIServer}, Run: sched.Run, Ready: sched.Ready, AbandonStartAfter: supervisor.StartGrace},
		{Name: names.ClusterUpgrade, After: []string{names.APIServer}, Run: newUpgradeController(s).Run},
		plannedUpdates(s),
	}
	if !controllermanager.UsesNodeIPAM(s.config) {
		return append(list, supervisor.Skipped(names.NodeIPAM, "disabled by network.backend or args.controllerManager"))
	}
	// A node needs its pod CIDRs to become ready: the controller starts before the API server is
	// ready.
	// It has a cache of its own, which starts with a new list: after events that are outdated, the
	// controller could assign the pod CIDR of one node to another, too.
	ipam := controllermanager.NewNodeIPAM(s.config, controllermanager.Inputs{Paths: paths}, nodecache.New(s.connect))
	return append(list, supervisor.Component{
		Name: names.NodeIPAM, After: []string{names.Datastore, names.APIListener}, Waits: s.waitForServing(), Run: ipam.Run, Ready: ipam.Ready,
	})
}

func addons(s *subsystems) []supervisor.Component {
	lb := servicelb.New(s.config, servicelb.Options{Kubeconfig: s.kubeconfig, Nodes: s.nodes, Servers: registry.RunningAPIServers})
	dns := clusterdns.New(clusterdns.Options{Kubeconfig: s.kubeconfig, Nodes: s.nodes, Skipped: func() bool { return s.packaged.Skipped(coreDNS + ".yaml") }})
	volumes := provision.New(provision.Options{Kubeconfig: s.kubeconfig, Servers: registry.RunningAPIServers, Admit: s.admitClaim})
	charts := helm.New(helmOptions(s))
	return []supervisor.Component{
		{
			Name: names.PackagedComponents, After: []string{names.APIServer}, Wants: []string{names.Images},
			Waits: s.waitForDiscovery(), Run: s.packaged.Run, Ready: s.packaged.Ready,
		},
		{
			Name: names.ClusterDNS, After: []string{names.APIServer},
			Run: dns.Run, Ready: dns.Ready, Enabled: s.clusterDNS, OnDisable: dns.Remove,
		},
		{
			Name: names.ServiceLB, After: []string{names.APIServer},
			Run: lb.Run, Ready: lb.Ready, Enabled: s.serviceLB, OnDisable: lb.Withdraw,
		},
		{
			Name: names.Helm, After: []string{names.APIServer},
			Run: charts.Run, Ready: charts.Ready, Enabled: s.helm, OnDisable: charts.Detach,
		},
		{
			Name: names.LocalStorage, After: []string{names.APIServer},
			Run: volumes.Run, Ready: volumes.Ready, Enabled: s.localStorage,
		},
	}
}

// nodeComponents lists the components of this server's node. They start when the API server
// responds, before it is ready.
func nodeComponents(s *subsystems) []supervisor.Component {
	if s.config.Components.DisableAgent {
		var list []supervisor.Component
		for _, name := range append(node.ComponentNames(), names.NodeUpgrade, names.NodeRole, names.DefaultServiceAccount, names.KubeletRedirects) {
			list = append(list, supervisor.Skipped(name, "components.disableAgent is set"))
		}
		return append(list, probesWithoutNode(s))
	}
	role, account := labels.NewRoleLabeler(s.kubeconfig, s.config.Node.Name), serviceaccount.New(s.kubeconfig)
	list := node.Components(s.config, s.node, s.volumes.worker, node.Options{
		After: []string{names.Certificates}, API: s.waitForServing()[0], Images: imagestore.NewSource(s.config.Paths()),
		Announcer: s.announcer, Restart: s.restart,
	})
	return append(list,
		kubeletRedirects(s),
		supervisor.Component{Name: names.NodeUpgrade, After: []string{names.Kubelet}, Run: cluster.NewNodeUpgrader(s.writingConfig, s.restart, s.reloader, s.volumes.worker.Sources).Run},
		supervisor.Component{Name: names.NodeRole, After: []string{names.Kubelet}, Run: role.Run, Ready: role.Ready},
		supervisor.Component{
			Name: names.DefaultServiceAccount, After: []string{names.Certificates}, Waits: s.waitForServing(), Run: account.Run, Ready: account.Ready,
		})
}

// kubeletRedirects forwards connections of pods on this node to the kubelets of agents, through
// their tunnels.
func kubeletRedirects(s *subsystems) supervisor.Component {
	switch {
	case s.config.Network.Backend == config.BackendNone:
		return supervisor.Skipped(names.KubeletRedirects, "network.backend is none")
	case !s.node.NFTables:
		return supervisor.Skipped(names.KubeletRedirects, "nft does not work on this machine")
	}
	r := &tunnel.KubeletRedirects{
		Hub: s.tunnels, Addresses: s.machines.KubeletAddresses, NodeOf: s.machines.Machines.NodeOf, Gateways: s.machines.PodGateways, Interfaces: podlink.Prefix + "*",
	}
	return supervisor.Component{Name: names.KubeletRedirects, After: []string{names.JoinAPI}, Run: r.Run}
}
