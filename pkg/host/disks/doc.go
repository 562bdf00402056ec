// Package disks watches the file systems that kelp depends on: their space and inodes, whether they
// accept writes, and what btrfs knows about them.
//
// Watch is the component, and Survey gives a command a fresh look. Both make a Disk of each file system,
// whose Problems are a pure function. Count says what fills one. Every call to a disk has a limit, so
// nothing here waits for one that hangs.
package disks
