// Package descent orders the copies of a volume, and decides which of them kelp may delete by itself. It reads no
// clock and no file. docs/data.md has the three rules, and docs/reference/backups.md their exceptions.
//
// Each volume keeps a history on its own disk, so the history goes back in time with that disk. A copy gets the
// history as its stamp, and descends from another copy if its stamp contains the other stamp. A directory that pods
// could still write to has diverged from every later copy.
//
// A volume never supersedes a backup, because it may have been wiped. A backup that is damaged or not consistent
// supersedes only earlier backups with the same fault, so that these do not pile up.
package descent
