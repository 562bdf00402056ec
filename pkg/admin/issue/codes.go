package issue

import (
	"github.com/kelp-project/kelp/pkg/health"
)

// The codes of findings that no component reports. docs/reference/problems.md describes them.
const (
	AddressUnheld       health.Code = "address-unheld"
	APIUnavailable      health.Code = "api-unavailable"
	CertificateExpiring health.Code = "certificate-expiring"
	CheckFailed         health.Code = "check-failed"
	ClusterProblem      health.Code = "cluster-problem"
	CronJobFailing      health.Code = "cronjob-failing"
	EtcdMemberFailing   health.Code = "etcd-member-failing"
	JobFailed           health.Code = "job-failed"
	MachineProblem      health.Code = "machine-problem"
	NoQuorum            health.Code = "no-quorum"
	NodeLost            health.Code = "node-lost"
	NodePressure        health.Code = "node-pressure"
	ObjectNotReady      health.Code = "object-not-ready"
	RolloutStuck        health.Code = "rollout-stuck"
	ServiceDown         health.Code = "service-down"
	SiteCertificate     health.Code = "site-certificate"
	SiteDown            health.Code = "site-down"
	UpgradeFailed       health.Code = "upgrade-failed"
	VolumeLost          health.Code = "volume-lost"
	WorkloadDown        health.Code = "workload-down"
	WorkloadUnstable    health.Code = "workload-unstable"
)
