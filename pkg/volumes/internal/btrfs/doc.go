// Package btrfs creates, sends and receives subvolumes with the program btrfs. It asks the kernel itself
// only where that program has no output for scripts, or would follow a link.
package btrfs
