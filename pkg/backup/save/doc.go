// Package save saves snapshots of the datastore, the servers' files and the volumes. Its Scheduler also
// uploads them, and copies their descriptions to the Snapshot objects in the Kubernetes API.
//
// Backups that lack room take the small volumes first. While a disk fills fast, old snapshots are deleted only near
// its reserve, and each new snapshot may add half a percent of the disk, so that small backups go on.
package save
