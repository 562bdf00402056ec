// Package etcdfile recognizes and unpacks the files of etcdctl snapshot save. Such a file is the database
// of a member, followed by its SHA-256. Backup scripts often compress it.
package etcdfile
