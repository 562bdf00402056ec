// Package setup puts the storage directory of this machine on btrfs. It needs no API, and kelp can run meanwhile.
//
//	storage.setup    the record of a setup that has not switched yet
//	storage.switch   the same record, from the end of the comparison until the mount is complete
//	storage.img      the file system, unless it has a disk
//	storage.new/     has its mount during the copy
//	storage.old/     the former directory
//
// Before the switch, only the old directory counts. If the command dies, the pods continue with that, and
// the next run formats and copies again. During the switch, both directories are equal and nothing uses
// them, so the next run repeats its steps.
package setup
