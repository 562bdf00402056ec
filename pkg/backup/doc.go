// Package backup saves, verifies, uploads and restores snapshots of the datastore and of the servers'
// files, in the format of package snapshotfile. Package volumes adds the data of volumes.
//
// Each snapshot has a description file next to it. The snapshot directory is the only source of truth;
// the Snapshot objects in the Kubernetes API are copied from it.
package backup
