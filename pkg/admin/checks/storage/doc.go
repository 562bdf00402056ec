// Package storage explains faults of the directories of volumes, of imported images and of
// Longhorn.
package storage
