// Package alerts tells a webhook when a problem starts and ends, and requests a heartbeat URL while the
// cluster is well.
//
// The problems are those that components report on any machine, and the doctor's surveys. A Sender runs
// on each server, but only one acts: the leader, or without one the first server that responds. It
// works from memory, so it needs neither a disk nor a quorum. The cluster state has a copy of its
// ledger for the next one. docs/reference/problems.md has the rules that users see.
//
// A problem that returns within a minute counts from its first appearance, and one that keeps returning
// ends later each time. An alert stays open for a minute after a restart or a change of the leader. Sites
// and workloads with the same cause share one message, except for Alertmanager. A server without quorum
// reports only its own problems, and discards its unsent messages when it rejoins the cluster.
package alerts
