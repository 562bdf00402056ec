// Package recorder runs the history on a server. As the leader, it observes the cluster each minute, writes
// to its own file, and warns of disks that will be full. On each server, it answers from the files of all.
// docs/reference/problems.md has the limits.
package recorder
