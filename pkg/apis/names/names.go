// Package names lists the component names that users see in kelp status, in the log field
// "component" and in metric labels. Code refers to a component by these constants only.
package names

// The control plane of a server.
const (
	APIListener        = "api-listener" // the TLS port of the API and of kelp's own endpoints
	APIServer          = "apiserver"
	ControllerManager  = "controller-manager"
	EgressSelector     = "egress-selector" // the API server's connections to nodes
	NodeIPAM           = "node-ipam"
	Scheduler          = "scheduler"
	SecretsEncryption  = "secrets-encryption"
	SecretsKeys        = "secrets-encryption-keys"
	SecretsReencrypter = "secrets-reencryption"
)

// The datastore and its snapshots.
const (
	Datastore        = "datastore"
	DatastoreQuota   = "datastore-quota"
	Defragmentation  = "etcd-defragmentation"
	EtcdLoadBalancer = "etcd-loadbalancer"
	EtcdVoters       = "etcd-voters"
	Migrations       = "migrations" // of the cluster state, before the API server starts
	MigrationsAPI    = "migrations-api"
	Snapshots        = "snapshots"
	SnapshotSchedule = "snapshot-schedule"
	SnapshotUpload   = "snapshot-upload"
	SnapshotRestore  = "snapshot-restore"
	DeletedObjects   = "deleted-objects"   // saves the objects of a namespace when their deletion begins
	Drill            = "drill"             // isolates a copy of a cluster from the original
	VolumeJobs       = "volume-jobs"       // copies the data of this machine's volumes
	VolumeRecovery   = "volume-recovery"   // requests the restores of volumes after that of a snapshot
	VolumeStandby    = "volume-standby"    // copies this machine's volumes to their standbys
	VolumeTrash      = "volume-trash"      // empties the trash of this machine's volumes
	VolumeOperations = "volume-operations" // backs up, restores and moves volumes
)

// Cluster membership, certificates and upgrades.
const (
	CAAdoption         = "ca-adoption" // installs CAs that were rotated while this server was stopped
	CARotation         = "ca-rotation"
	Certificates       = "certificates"
	CertificateRenewal = "certificate-renewal"
	ClusterUpgrade     = "cluster-upgrade"
	Updates            = "updates"  // tells of releases, and requests unattended upgrades and reboots
	Failover           = "failover" // replaces the pods of lost nodes
	Alerts             = "alerts"
	History            = "history"         // records what kelp history shows
	SecretSettings     = "secret-settings" // shares them between servers
	Fencing            = "fencing"         // rejoins a cluster that was restored on another server
	JoinAPI            = "join-api"
	JoinToken          = "join-token"
	KubeletRedirects   = "kubelet-redirects" // pods' connections to kubelets behind tunnels
	LeaderElection     = "leader-election"
	LoadBalancer       = "loadbalancer" // an agent's connections to the API servers
	LostNodes          = "lost-nodes"   // puts them back into service
	MachineRegistry    = "machine-registry"
	UserCertificates   = "user-certificates"
	EphemeralNodes     = "ephemeral-nodes"
	NodeFinalizers     = "node-finalizers" // releases the Nodes of etcd members after a restore into SQLite
	ReplicaSpread      = "replica-spread"  // moves a replica if all are on one node
	ServerList         = "server-list"
	Tunnel             = "tunnel"
)

// Add-ons.
const (
	ClusterDNS          = "cluster-dns"          // replicas of CoreDNS and names of nodes
	Gateway             = "gateway"              // the pods that serve Ingresses and Gateways
	GatewayAPI          = "gateway-api"          // computes what the gateway serves for Gateways
	GatewayCertificates = "gateway-certificates" // HTTPS certificates for host names
	Helm                = "helm"                 // installs the charts of HelmCharts
	ImageStore          = "image-store"          // stores and serves the images of kelp image import
	ImageUse            = "image-use"            // records since when imported images are unused
	Ingress             = "ingress"              // computes what the gateway serves for Ingresses
	LocalStorage        = "local-storage"
	Manifests           = "manifests"
	PackagedComponents  = "packaged-components"
	ServiceLB           = "servicelb"
)

// The components of a node, on servers and agents.
const (
	Binaries              = "binaries" // unpacks runc, the shim and the CNI plugins
	Containerd            = "containerd"
	DefaultServiceAccount = "default-serviceaccount"
	FileLimits            = "file-limits"        // shortens the files of the runtime that pods can make grow
	FloatingAddresses     = "floating-addresses" // announces api.virtualAddress and addresses of Services
	Images                = "images"
	Kubelet               = "kubelet"
	KubeProxy             = "kube-proxy"
	Network               = "network"
	NetworkPolicy         = "network-policy"
	NodeLabels            = "node-labels"
	PathProbes            = "path-probes"
	StandardPaths         = "standard-paths"
	NodeRole              = "node-role"
	NodeUpgrade           = "node-upgrade"
	PeerProbes            = "peer-probes" // finds the nodes that no longer respond
)

// The process itself.
const (
	Clock        = "clock"
	ClockDrift   = "clock-drift"
	ConfigReload = "config-reload"
	Disks        = "disks"      // watches the file systems that kelp depends on
	DiskUsage    = "disk-usage" // counts what fills them, for the history
	HostChanges  = "host-changes"
	Memory       = "memory"
	Timers       = "timers"
)
