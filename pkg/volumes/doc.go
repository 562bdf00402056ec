// Package volumes lists local-path volumes, and requests their backups, restores, moves and undeletes.
//
//	command, schedule ─► Client ─► operation in the cluster state ─► leader
//	                                                                   │ one job per step
//	bucket or directory ◄─ repository (on a server) ◄─ restic ◄────── node
//
// Each volume has a restic repository and a key of its own. Package provision creates volumes,
// volumedir knows their directories, and copies decides which copy of its data a claim gets back.
package volumes
