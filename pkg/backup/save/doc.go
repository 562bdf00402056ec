// Package save saves snapshots of the datastore, the servers' files and the volumes. Its Scheduler also
// uploads them, and copies their descriptions to the Snapshot objects in the Kubernetes API.
package save
