package etcd

const (
	ownLogs  = "set log.level and log.format instead"
	ownCerts = "kelp manages the certificates: see kelp certificate"
	anyCert  = "all certificates of the etcd CA are accepted"
	ownPeers = "kelp manages the members"
)

// rejectedFlags are flags of etcd that cannot be set, and why.
var rejectedFlags = map[string]string{
	"auto-tls":                     ownCerts,
	"client-cert-allowed-hostname": anyCert,
	"client-cert-file":             ownCerts,
	"client-key-file":              ownCerts,
	"cors":                         "the HTTP gateway is disabled",
	"discovery-endpoints":          ownPeers,
	"discovery-srv":                ownPeers,
	"discovery-token":              ownPeers,
	"enable-log-rotation":          ownLogs,
	"enable-pprof":                 "set profiling instead",
	"force-new-cluster":            "it would remove the other members at each start",
	"host-whitelist":               "all clients need a certificate",
	"log-format":                   ownLogs,
	"log-level":                    ownLogs,
	"log-outputs":                  ownLogs,
	"log-rotation-config-json":     ownLogs,
	"logger":                       ownLogs,
	"peer-auto-tls":                ownCerts,
	"peer-cert-allowed-cn":         anyCert,
	"peer-cert-allowed-hostname":   anyCert,
	"peer-client-cert-file":        ownCerts,
	"peer-client-key-file":         ownCerts,
	"self-signed-cert-validity":    ownCerts,
	"unsafe-no-fsync":              "it loses acknowledged writes",
}

// renamedFlags are flags of etcd 3.5 and 3.6 that lost the prefix experimental-.
var renamedFlags = []string{
	"bootstrap-defrag-threshold-megabytes", "compact-hash-check-time", "compaction-batch-limit",
	"compaction-sleep-interval", "corrupt-check-time", "distributed-tracing-address",
	"distributed-tracing-instance-id", "distributed-tracing-sampling-rate", "distributed-tracing-service-name",
	"downgrade-check-time", "enable-distributed-tracing", "max-learners", "memory-mlock",
	"peer-skip-client-san-verification", "snapshot-catchup-entries", "warning-apply-duration",
	"warning-unary-request-duration", "watch-progress-notify-interval",
}

// featureGateFlags are flags that became feature gates.
var featureGateFlags = map[string]string{
	"experimental-compact-hash-check-enabled":        "CompactHashCheck",
	"experimental-enable-lease-checkpoint":           "LeaseCheckpoint",
	"experimental-enable-lease-checkpoint-persist":   "LeaseCheckpointPersist",
	"experimental-initial-corrupt-check":             "InitialCorruptCheck",
	"experimental-stop-grpc-service-on-defrag":       "StopGRPCServiceOnDefrag",
	"experimental-txn-mode-write-with-shared-buffer": "TxnModeWriteWithSharedBuffer",
	"experimental-set-member-localaddr":              "SetMemberLocalAddr",
}
