// Package catalog keeps an encrypted copy of the record of each repository in that repository: its
// password, its claim and its backups. So backups can be found and read without the datastore that
// knew them.
//
// A damaged or missing catalog is replaced, unless the repository contains restic snapshots that the cluster does not
// know. Such a repository is then only read, and the volume gets a new one.
package catalog
