package scenario

// Paths on a host with the default configuration.
const (
	DataDir      = "/var/lib/kelp"
	ImagesDir    = DataDir + "/images"
	ManifestsDir = DataDir + "/server/manifests"
	Kubeconfig   = "/etc/kelp/kubeconfig.yaml"
)

// ConfigFile is the main configuration file.
const ConfigFile = "/etc/kelp/config.yaml"

// AgentTokenFile has the token for agents on a server.
const AgentTokenFile = DataDir + "/server/agent-token"

// TLSDir has the certificates and keys of a server. It ends with a slash.
const TLSDir = DataDir + "/server/tls/"

// SnapshotsDir has the snapshots of a server.
const SnapshotsDir = DataDir + "/server/snapshots"
