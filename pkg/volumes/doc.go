// Package volumes lists local-path volumes, and requests their backups, restores, moves and undeletes.
//
//	command, schedule ─► Client ─► operation in the cluster state ─► leader
//	                                                                   │ one job per step
//	bucket or directory ◄─ repository (on a server) ◄─ restic ◄────── node
//
// Each volume has a restic repository and a key of its own. Package provision creates volumes,
// volumedir knows their directories, and copies decides which copy of its data a claim gets back.
//
// # Four words for getting data back
//
// They differ in what was lost, and so in the copy that they take by default.
//
//   - A restore gives one claim a backup, because a user has asked for it: kelp volume restore. An
//     undelete does the same with an entry of the trash. The claim's current data goes to the trash.
//   - A rescue gives each volume of a lost node its newest copy, on another node: kelp node lost.
//   - A refill creates the deleted volumes of a namespace again, under their former names, when that
//     namespace is restored from a snapshot. It takes the backups of that snapshot.
//   - A recovery follows the restore of the whole cluster, and gives each volume its newest copy. The
//     command only stores a [Recovery]. Package leader does the work after the next start, so no user
//     can be asked.
//
// The first three find the copies, make a [Plan] for each claim, ask their [Questions], and then perform
// the plans. Package copies and the manual use the word "recovery" for all four.
//
// # Files
//
// The first word of a file's name is its command, or one of the four words. The files plan*.go have what
// restores, rescues and refills share. All commands use client.go and cluster.go.
package volumes
