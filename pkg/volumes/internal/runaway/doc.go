// Package runaway stops the containers that would fill a disk through a volume, before the kubelet evicts all pods for it.
//
// The kubelet tells the Guard which pods write to which volumes. The guard reads the free bytes and inodes of their
// disks, more often the less is left. Only while a disk is falling does it count the files of these volumes, each time
// a tenth of the remaining room has gone. A trend makes all decisions from these readings and counts.
//
// A stop comes as late as is safe, because a write that ends in time harms nobody. A fast writer is stopped just above
// the level at which kelp deletes backups and the trash. A slow one passes that level, so these copies go first.
//
// The guard deletes nothing. Those who do read the disk.Pressure that it publishes.
//
// An init container or the container of a Job is killed without a grace period, so that it does not count as
// complete. Containers that only read the volume keep running.
package runaway
