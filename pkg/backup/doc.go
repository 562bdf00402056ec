// Package backup has what its packages save, store and restore share: the keys that protect a snapshot,
// the names of its contents, and the datastore. Package snapshotfile has the format of the file.
package backup
