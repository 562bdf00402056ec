// Package planning plans restores, undeletes, moves and imports of volumes, and has the leader perform them.
//
// # Four words for getting data back
//
// They differ in what was lost, and so in the copy that they take by default.
//
//   - A restore gives one claim a backup, because a user has asked for it: kelp volume restore. An
//     undelete does the same with an entry of the trash. The claim's current data goes to the trash.
//   - A rescue gives each volume of a lost node its newest copy, on another node: kelp node lost.
//   - A refill creates the deleted volumes of a namespace again, under their former names, when that
//     namespace is restored from a snapshot. It gives each volume its newest copy.
//   - A recovery follows the restore of the whole cluster, and gives each volume its newest copy. The
//     command only stores a volumes.Recovery. Package leader does the work after the next start, so no
//     user can be asked.
//
// The first three find the copies, make a [Plan] for each claim, ask their [Questions], and then perform
// the plans. Package copies and the manual use the word "recovery" for all four.
//
// The first word of a file's name is its command, or one of the four words. The files plan*.go have what
// the commands share.
package planning
