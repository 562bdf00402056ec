package config

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/kelp-project/kelp/pkg/apis/names"
)

// EnvironmentFile contains the environment variables of the service.
const EnvironmentFile = "/etc/kelp/kelp.env"

// Paths contains the paths of all files and directories. No other code joins paths to the data
// directory.
type Paths struct {
	DataDir string // persistent data
	RunDir  string // sockets and other data that is lost on reboot
	Temp    string // temporary files of kelp and of the programs that it runs
	RunTemp string // small temporary files and sockets, such as those of each exec in a container

	Identity       string // which cluster this machine belongs to, and where its data is; outside the data directory
	IdentityMarker string // identifies the data directory that Identity names
	Generation     string // newest generation of the cluster's data that an agent has seen
	Superseded     string // newer generation that another server has reported to this one
	Copy           string // exists if another machine responded as this server

	TLS            string // CAs, certificates and keys of the server
	Kubeconfigs    string // kubeconfigs of the server's components, 0600
	TokenFile      string // server token, 0600
	AgentTokenFile string // agent token, 0600
	Manifests      string // manifests of the user and of packaged components
	SQLite         string // directory of the SQLite datastore
	SQLiteFile     string // SQLite database
	KineSocket     string // gRPC socket of kine, 0600
	Encryption     string // encryption configuration of the API server with the keys for Secrets, 0600
	EgressSocket   string // socket for connections of the API server to nodes, 0600
	Etcd           string // data of the embedded etcd member
	ExternalFile   string // exists if the cluster uses an external datastore
	MoveToEtcd     string // exists if the next start migrates SQLite to etcd
	Epoch          string // restore generation of the data
	Reset          string // last cluster reset
	Swap           string // pending renames of a restore
	Restored       string // last restored snapshot
	Recovery       string // steps of a restore that remain for the running server
	SecretSettings string // copy of the secret settings that servers share, 0600
	Snapshots      string // default directory of snapshots
	DeletedObjects string // directory of the snapshots of namespaces from before deletions
	History        string // directory of what this server has recorded as the leader
	UnsharedAlerts string // alerts that this server has sent without a quorum
	Removed        string // exists if the server was removed from its cluster
	VersionFile    string // last version that wrote to the data directory
	FormatFile     string // format of the data directory
	ReleasesURL    string // the address of the list of releases, as install.sh has recorded it
	Upgrade        string // state of the current and the last upgrade
	Programs       string // kelp binaries that this server offers to other nodes
	StatusSocket   string // socket of kelp status, 0600
	Starts         string // number of starts since boot
	Exits          string // why the last two runs of the service ended

	Charts             string // archives of Helm charts
	Images             string // image archives to import
	ImagesImported     string // digests of imported image archives
	ImageStore         string // images that a server stores for the cluster
	ImageNames         string // last list of those images that this node has received
	Bin                string // unpacked binaries such as runc
	CNIBin             string // unpacked CNI plugins
	CNIConf            string // CNI configuration
	AgentTLS           string // certificates and keys of the node
	AgentKubeconfigs   string // kubeconfigs of the node's components
	ContainerdRoot     string // images and snapshots of containerd
	ContainerdDamaged  string // backup of a corrupt containerd root
	ContainerdState    string // runtime state of containerd, on a tmpfs
	ContainerdSocket   string // CRI socket of the embedded containerd (0600), or of the runtime of the host
	ContainerdHosts    string // hosts.toml per registry, generated from registries.yaml
	RuntimeChoice      string // the default runtime that kelp has chosen at the first start
	NRISocket          string // socket for NRI plugins, only for root
	NRI                string // directory for NRI plugins, always empty
	KubeletRoot        string // root directory of the kubelet; CSI drivers expect /var/lib/kubelet
	KubeletConfig      string // generated KubeletConfiguration
	PolicyNamespaces   string // the namespaces with network policies
	StaticPods         string // manifests of static pods
	Flannel            string // subnet file of flannel
	Floating           string // floating addresses, their candidates and who has them; lost on reboot
	ClusterFile        string // settings and servers of the cluster; exists after the machine joined
	LastConfig         string // last valid configuration, with secrets, 0600
	WorkingInputs      string // last working inputs of each component, with secrets, 0600
	FallbackInputs     string // copies of those inputs, for the components that use them; lost on reboot
	LocalStorage       string // volumes of the StorageClass local-path
	VolumeCache        string // restic's copy of the indexes of volume backups
	VolumeHooks        string // hooks that must run if kelp ends during a backup
	VolumeRecovery     string // volumes that the next start restores after a snapshot restore
	CertificateBackups string // certificates that a rotation replaced
}

// Paths returns the paths for the data directory.
func (c Config) Paths() Paths {
	data := func(parts ...string) string { return filepath.Join(append([]string{c.DataDir}, parts...)...) }
	run := func(parts ...string) string { return filepath.Join(append([]string{"/run/kelp"}, parts...)...) }
	return Paths{
		DataDir: c.DataDir,
		RunDir:  run(),
		Temp:    data("agent", "tmp"),
		RunTemp: run("tmp"),

		Identity:       "/etc/kelp/identity.json",
		IdentityMarker: data("identity.json"),
		Generation:     data("agent", "generation.json"),
		Superseded:     data("server", "db", "superseded.json"),
		Copy:           data("server", "copy.json"),

		TLS:            data("server", "tls"),
		Kubeconfigs:    data("server", "kubeconfigs"),
		TokenFile:      data("server", "token"),
		AgentTokenFile: data("server", "agent-token"),
		Manifests:      data("server", "manifests"),
		SQLite:         data("server", "db", "sqlite"),
		SQLiteFile:     data("server", "db", "sqlite", "state.db"),
		KineSocket:     run("kine.sock"),
		Encryption:     run("encryption.yaml"),
		EgressSocket:   run("egress.sock"),
		Etcd:           data("server", "db", "etcd"),
		ExternalFile:   data("server", "db", "external"),
		MoveToEtcd:     data("server", "db", "move-to-etcd"),
		Epoch:          data("server", "db", "epoch.json"),
		Reset:          data("server", "db", "reset.json"),
		Swap:           data("server", "db", "swap.json"),
		Restored:       data("server", "db", "restored.json"),
		Recovery:       data("server", "db", "recovery.json"),
		SecretSettings: data("server", "db", "secret-settings.json"),
		Snapshots:      data("server", "snapshots"),
		DeletedObjects: data("server", "deleted-objects"),
		History:        data("server", "history"),
		UnsharedAlerts: data("server", "unshared-alerts.json"),
		Removed:        data("server", "removed"),
		VersionFile:    data("version.json"),
		FormatFile:     data("format.json"),
		ReleasesURL:    "/etc/kelp/releases-url",
		Upgrade:        data("upgrade"),
		Programs:       data("upgrade", "programs"),
		StatusSocket:   run("kelp.sock"),
		Starts:         run("starts"),
		Exits:          run("exits"),

		Charts:             data("charts"),
		Images:             data("images"),
		ImagesImported:     data("agent", "images-imported.json"),
		ImageStore:         data("server", "images"),
		ImageNames:         data("agent", "image-names.json"),
		Bin:                data("bin"),
		CNIBin:             data("bin", "cni"),
		CNIConf:            data("agent", "cni", "net.d"),
		AgentTLS:           data("agent", "tls"),
		AgentKubeconfigs:   data("agent", "kubeconfigs"),
		ContainerdRoot:     data("agent", "containerd"),
		ContainerdDamaged:  data("agent", "containerd-damaged"),
		ContainerdState:    run("containerd"),
		ContainerdSocket:   cmp.Or(c.Containerd.Socket(), run("containerd", "containerd.sock")),
		ContainerdHosts:    data("agent", "containerd-hosts"),
		RuntimeChoice:      data("agent", "runtime.json"),
		NRISocket:          run("containerd", "nri.sock"),
		NRI:                data("agent", "nri"),
		KubeletRoot:        "/var/lib/kubelet",
		KubeletConfig:      data("agent", "kubelet.yaml"),
		PolicyNamespaces:   data("agent", "policy-namespaces.json"),
		StaticPods:         data("agent", "static-pods"),
		Flannel:            run("flannel"),
		Floating:           run("floating.json"),
		ClusterFile:        data("agent", "cluster.json"),
		LastConfig:         data("agent", "last-config.yaml"),
		WorkingInputs:      data("agent", "working-inputs.json"),
		FallbackInputs:     run("inputs"),
		LocalStorage:       data("storage"),
		VolumeCache:        data("agent", "restic-cache"),
		VolumeHooks:        run("volume-hooks"),
		VolumeRecovery:     data("server", "db", "volume-recovery.json"),
		CertificateBackups: data("server", "tls-backups"),
	}
}

// Membership returns the directories to move away so that the machine can join another cluster, as
// part of a sentence. They do not contain volumes.
func (p Paths) Membership() string {
	return filepath.Join(p.DataDir, "server") + " and " + filepath.Join(p.DataDir, "agent")
}

// NetworkPolicyEnabled reports whether kelp enforces NetworkPolicies on this node.
func (c Config) NetworkPolicyEnabled() bool {
	return c.Network.Backend != BackendNone && !c.Components.DisableAgent && !c.Disabled(names.NetworkPolicy)
}

// KubeProxyEnabled reports whether kelp runs kube-proxy on this node.
func (c Config) KubeProxyEnabled() bool {
	return !c.Components.DisableAgent && !c.Disabled(names.KubeProxy)
}

// Disabled reports whether a packaged component is disabled.
func (c Config) Disabled(name string) bool { return slices.Contains(c.Components.Disable, name) }

// ProfilingEnabled reports whether the components serve profiles.
func (c Config) ProfilingEnabled() bool { return c.Profiling || c.Debug }
