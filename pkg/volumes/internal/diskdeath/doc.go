// Package diskdeath tells a dead disk of volumes from a disk that is full, slow, hanging, mounted read-only
// or unmounted by a person. A disk is dead if its devices have vanished, or if its writes keep failing after
// I/O errors that no lack of space explains.
package diskdeath
