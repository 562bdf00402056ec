// Package volumes backs up, restores and moves the data of local-path volumes, and manages their trash.
//
//	command, schedule ─► Client ─► operation in the cluster state ─► Controller (leader)
//	                                                                    │ one job per step
//	bucket or directory ◄─ endpoint of a server ◄─ restic ◄─ worker on the node
//
// Each volume has a restic repository and a key of its own. The leader records each step before it
// takes it, so the next leader finishes an operation. For the time of a job, it grants one machine
// access to a repository.
package volumes
