// Package snapshotfile reads and writes snapshots: one file with every key of a datastore and its
// revisions, and with the cluster's keys, encrypted. The format is the same for SQLite and etcd.
//
// The file is a tar archive, optionally compressed with zstd. It contains metadata.json,
// keys.sealed, pages of keys as length-prefixed protobuf messages of etcd, and summary.json with the
// number of keys, the SHA-256 of everything before it and a MAC that proves that a server of the
// cluster wrote it. A truncated file has no summary.
package snapshotfile
