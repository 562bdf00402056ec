// Package catalog keeps an encrypted copy of the record of each repository in that repository: its
// password, its claim and its backups. So backups can be found and read without the datastore that
// knew them.
package catalog
