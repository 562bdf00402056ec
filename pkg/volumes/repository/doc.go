// Package repository keeps the restic repositories of volumes in buckets and directories, and serves
// each to the one machine that has its grant.
package repository
