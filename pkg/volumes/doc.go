// Package volumes reaches the local-path volumes of a cluster: their objects, their records and their nodes. It
// searches for their copies, and requests backups.
//
//	command, schedule ─► Client ─► operation in the cluster state ─► leader
//	                                                                   │ one job per step
//	bucket or directory ◄─ repository (on a server) ◄─ restic ◄────── node
//
// Each volume has a restic repository and a key of its own. Package provision creates volumes,
// volumedir knows their directories, and copies decides which copy of its data a claim gets back.
//
// Three packages build on a [Cluster], and each imports only those before it: retention judges
// which copies stay, volumelist shows them, and planning restores, moves and imports volumes.
package volumes
