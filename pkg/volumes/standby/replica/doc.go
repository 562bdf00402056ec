// Package replica keeps the standby copies of other nodes' volumes on a server.
//
//	storage/.standby/receive/ID/pair.json        the pair, and which snapshot counts
//	storage/.standby/receive/ID/snapshots/NAME   that snapshot, and the next one while it arrives
//
// A stream can reach only the directory snapshots. A new snapshot counts when the file system is synced and
// pair.json is replaced: after a power cut, one that looks complete can lack data. The previous one is
// deleted only if the new one descends from it. Otherwise it goes to the trash, and never expires.
package replica
