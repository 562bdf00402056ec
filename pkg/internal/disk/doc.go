// Package disk measures free space, and defines the reserve that kelp leaves free on each disk.
//
// The reserve is larger than the kubelet's eviction thresholds, so data that kelp adds never gets
// pods evicted. Steps that keep a machine alive or recoverable may use the reserve: a start, the
// datastore with its snapshots and defragmentation, a rollback, and a prune of backups.
//
// Nothing ends a system call on a disk that hangs. Ask, Responds and CheckWrite let their caller go on.
package disk
