// Package maintenance keeps the datastore from filling up. It monitors the size of the database and
// the free space of its disk, defragments etcd, and manages etcd's NOSPACE alarm. Old revisions are
// compacted by the API server, every five minutes. Members are defragmented one at a time, and
// etcd's leader last.
package maintenance
