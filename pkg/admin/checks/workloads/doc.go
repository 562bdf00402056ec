// Package workloads judges Deployments, StatefulSets, DaemonSets, Jobs and CronJobs, with their
// pods and claims.
package workloads
