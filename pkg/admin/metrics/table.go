package metrics

import "github.com/prometheus/client_golang/prometheus"

// Metric describes one of kelp's own metrics.
type Metric struct {
	Name   string
	Kind   string // gauge or counter
	Labels []string
	Help   string

	desc *prometheus.Desc
	kind prometheus.ValueType
}

// Table lists kelp's own metrics.
var Table []*Metric

func gauge(name, help string, labels ...string) *Metric {
	return add(&Metric{Name: name, Kind: "gauge", Labels: labels, Help: help, kind: prometheus.GaugeValue})
}

func counter(name, help string, labels ...string) *Metric {
	return add(&Metric{Name: name, Kind: "counter", Labels: labels, Help: help, kind: prometheus.CounterValue})
}

func add(m *Metric) *Metric {
	m.desc = prometheus.NewDesc(m.Name, m.Help, m.Labels, nil)
	Table = append(Table, m)
	return m
}

var (
	buildInfo  = gauge("kelp_build_info", "Versions of kelp and Kubernetes as labels; the value is always 1.", "version", "kubernetes")
	starts     = counter("kelp_starts_total", "Number of times that kelp started since the machine booted.")
	started    = gauge("kelp_start_timestamp_seconds", "Start time of kelp, as a Unix timestamp.")
	readyAfter = gauge("kelp_ready_after_seconds", "Time from the start of kelp until all components were ready, in seconds.")

	componentReady  = gauge("kelp_component_ready", "1 if the component is ready or disabled, otherwise 0.", "component")
	componentState  = gauge("kelp_component_state", "Current state of the component as a label; the value is always 1.", "component", "state")
	componentAfter  = gauge("kelp_component_ready_after_seconds", "Time until the component became ready for the first time, in seconds.", "component")
	componentLosses = counter("kelp_component_readiness_losses_total", "Number of times that the component stopped being ready.", "component")

	problem = gauge("kelp_problem", "Current problem of this machine as labels; the value is always 1.", "code", "object", "component", "severity")

	finding        = gauge("kelp_finding", "Finding about a disk, a certificate or the upgrade of this machine as labels; the value is always 1.", "code", "object", "severity")
	clusterFinding = gauge("kelp_cluster_finding", "Finding about the API, a node, a site or an Upgrade as labels; the value is always 1. Only the leader reports them.", "code", "object", "severity")

	configurationValid    = gauge("kelp_configuration_valid", "1 if the configuration files are valid, 0 if changes to them were rejected.")
	configurationRestart  = gauge("kelp_configuration_restart_settings", "Number of changed settings that need a restart of kelp.")
	configurationFailures = gauge("kelp_configuration_failures", "Number of components that failed to apply changed settings.")

	certificateExpiry = gauge("kelp_certificate_expiry_seconds", "Time until the certificate expires, in seconds; negative after it expired.", "certificate", "ca")

	joinRequests = counter("kelp_join_requests_total", "Number of requests to the join API, by type and result.", "request", "result")
	tokenUses    = counter("kelp_token_uses_total", "Number of uses of join tokens, by role and result.", "role", "result")

	snapshots        = gauge("kelp_snapshots", "Number of valid snapshots on this server.")
	snapshotTime     = gauge("kelp_snapshot_newest_timestamp_seconds", "Creation time of the newest successful snapshot on this server, as a Unix timestamp; 0 without one.")
	snapshotAge      = gauge("kelp_snapshot_newest_age_seconds", "Age of the newest successful snapshot on this server, in seconds; -1 without one.")
	snapshotSize     = gauge("kelp_snapshot_newest_size_bytes", "Size of the newest successful snapshot on this server, in bytes.")
	snapshotFailed   = gauge("kelp_snapshot_failed", "1 if the last scheduled snapshot of this server failed or is incomplete, or if uploads fail.")
	snapshotsMade    = counter("kelp_snapshots_made_total", "Number of scheduled snapshots that succeeded since kelp started.")
	snapshotFailures = counter("kelp_snapshot_failures_total", "Number of scheduled snapshots that failed since kelp started.")
	snapshotDuration = gauge("kelp_snapshot_duration_seconds", "Duration of the last scheduled snapshot, in seconds; 0 without one.")

	volumeBackupTime  = gauge("kelp_volume_backup_timestamp_seconds", "Time of the newest backup of the local volume, as a Unix timestamp; 0 without one. Only the leader reports volumes.", "namespace", "persistentvolumeclaim")
	volumeUnprotected = gauge("kelp_volume_backup_overdue", "1 if the last backup of the volume failed, its repository is damaged, or it missed two scheduled snapshots.", "namespace", "persistentvolumeclaim")
	volumeTorn        = gauge("kelp_volume_backup_not_consistent", "1 if files changed during the newest backup of the volume, and a freeze did not help. 0 if a pod has opted out.", "namespace", "persistentvolumeclaim")
	volumeOmitted     = gauge("kelp_volume_backup_omitted", "1 if kelp does not back up this kind of volume, and the claim is not excluded.", "namespace", "persistentvolumeclaim")
	volumeUsed        = gauge("kelp_volume_used_bytes", "Space that the volume used at its newest backup, in bytes.", "namespace", "persistentvolumeclaim")
	volumeRequested   = gauge("kelp_volume_requested_bytes", "Size that the claim of the volume requests, in bytes.", "namespace", "persistentvolumeclaim")

	datastoreInfo     = gauge("kelp_datastore_info", "Type of the datastore as a label; the value is always 1.", "kind")
	datastoreSize     = gauge("kelp_datastore_size_bytes", "Size of the database on this server, in bytes.")
	datastoreInUse    = gauge("kelp_datastore_in_use_bytes", "Part of the database on this server that is in use, in bytes.")
	datastoreFragment = gauge("kelp_datastore_fragmentation_ratio", "Unused part of the database on this server, from 0 to 1.")
	datastoreQuota    = gauge("kelp_datastore_quota_bytes", "Size at which etcd rejects writes, in bytes.")
	datastoreAlarm    = gauge("kelp_datastore_alarm", "1 while the datastore is out of space and rejects writes.")
	diskFree          = gauge("kelp_datastore_disk_free_bytes", "Free space on the disk of the datastore, in bytes.")
	diskSize          = gauge("kelp_datastore_disk_size_bytes", "Size of the disk of the datastore, in bytes.")
	etcdHasLeader     = gauge("kelp_etcd_has_leader", "1 if the etcd member of this server knows a leader.")
	etcdMembers       = gauge("kelp_etcd_members", "Number of etcd members, by role (voter or learner).", "role")

	leads             = gauge("kelp_leader", "1 on the server that holds the leader lease.")
	balancerHealthy   = gauge("kelp_balancer_server_healthy", "1 if the load balancer on this machine considers the server healthy.", "balancer", "server")
	balancerConns     = gauge("kelp_balancer_connections", "Number of open connections from the load balancer on this machine to the server.", "balancer", "server")
	tunnelConnections = gauge("kelp_tunnel_connections", "Number of open tunnels: to agents on a server, to servers on an agent.")
)
