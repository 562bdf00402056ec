// Package store keeps snapshots in a directory and in an S3 bucket, and deletes old ones there.
//
// Each snapshot has a description file next to it. The directory is the only source of truth.
package store
