// Package alerts tells a webhook when a problem starts and ends, and requests a heartbeat URL while the
// cluster is well.
//
// The problems are those that components report on any machine, and the doctor's surveys. A Sender runs
// on each server, but only one acts: the leader, or without one the first server that responds. It
// works from memory, so it needs neither a disk nor a quorum. The cluster state has a copy of its
// ledger for the next one. docs/reference/alerts.md has the rules.
package alerts
