// Package snapshotfile reads and writes snapshots: one file with every key of a datastore and its
// revisions, files of the servers, and the cluster's keys. The format is the same for SQLite and etcd.
//
// The file starts with a tar archive of two entries: metadata.json, with the format, the version of
// kelp and the CA hash, and keys.sealed. An age file with a second tar archive follows. That contains
// the whole metadata.json, files/, missing.json, pages of keys as length-prefixed protobuf messages of
// etcd, and summary.json. The summary has the number of keys, the SHA-256 of all entries before it in
// both archives, and a MAC that proves that a server of the cluster wrote it. The whole file and the
// second archive are optionally compressed with zstd.
//
// Formats 1 and 2 are one archive, in which the pages and the summary follow keys.sealed.
package snapshotfile
