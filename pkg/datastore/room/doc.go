// Package room keeps a datastore working on a disk that something else has filled.
//
// A file that is deleted to make room helps only until another writer has taken its blocks. So the room is
// allocated inside the files of the datastore, where nobody else can use it. A Guard renews the room before
// writes. If the disk has nothing left for that, it saves the rest for the writes that end a shortage.
//
// A copy-on-write file system needs free blocks even to overwrite a file. There the room is a file of its own,
// which the Guard deletes when the disk is full.
package room
