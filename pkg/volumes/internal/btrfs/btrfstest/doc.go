// Package btrfstest gives tests a file system with btrfs.
package btrfstest
