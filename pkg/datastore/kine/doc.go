// Package kine runs the SQLite datastore, and the client of external SQL databases: kine, which
// translates the etcd protocol, on a unix socket.
//
// The main type is Store. Acknowledged writes are on the disk (WAL with synchronous=FULL), and
// writes that wait together share one fsync. Only root can connect, and a database that lost its
// content is rejected instead of being replaced by an empty one.
//
// It works around these properties of kine: synchronous=NORMAL loses acknowledged writes on a power
// failure; with a PollInterval of zero all watches fail; VACUUM delays the start of a large
// database; and a graceful stop waits two seconds for open watches.
package kine
