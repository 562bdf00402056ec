// Package backups judges snapshots and the backups of volumes.
package backups
