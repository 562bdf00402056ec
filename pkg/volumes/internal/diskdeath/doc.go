// Package diskdeath tells a dead disk with btrfs from one that is full, slow, hanging or mounted read-only.
// Dead means repeated I/O errors that no lack of space explains.
package diskdeath
