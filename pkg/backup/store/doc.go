// Package store keeps snapshots in a directory and in an S3 bucket, and deletes old ones there.
//
// Each snapshot has a description file next to it. The directory is the only source of truth.
//
// In a shared place, a server recognizes its own snapshots by their descriptions. It deletes those of a server that
// has left only when it has enough later ones, of which one has all volumes. An incomplete snapshot, or a copy with
// the wrong size, displaces no complete one. No image is deleted while a snapshot in the folder has no description.
package store
