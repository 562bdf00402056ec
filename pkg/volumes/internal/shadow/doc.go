// Package shadow finds the files of a volume that change during a backup, and keeps their state of one
// moment.
//
// A shadow is a directory with all names and attributes of the volume. Files that have changed since
// the first pass began are copies. The others are stubs without data: they have the size and time that
// the first pass saw, so restic takes their content from it. Pods are frozen only while the shadow is
// updated, and nothing that they write later can reach the backup.
//
// If the copies would use the reserve of the disk, restic reads the changed files during the freeze instead. In the
// backup, the modification time of a copied file can differ by one nanosecond.
package shadow
