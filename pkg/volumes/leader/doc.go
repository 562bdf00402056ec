// Package leader performs the operations on volumes: backups, restores, moves, undeletes, prunes
// and checks. It records each step before it takes it, so the next leader finishes an operation.
//
// After a restore of the cluster, the leader reviews the copies on each node when that first responds, however late.
// Claims that share a pod move to the node with most of their data. A standby copy that the snapshot does not know
// goes to the trash when the volume's node responds or is lost.
package leader
