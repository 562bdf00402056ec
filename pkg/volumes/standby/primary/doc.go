// Package primary sends the changes of this node's volumes to their standbys, and stops their pods when
// another node may take over. It needs neither the API nor the leader for that.
//
//	storage/.standby/send/ID/pair.json        the assignment
//	storage/.standby/send/ID/snapshots/NAME   the base of the next stream
//	storage/.standby/send/ID/bound            marker: the pods need a lease
//	storage/.standby/send/ID/resumed          a person lets them run without one
//	storage/.standby/history/ID.json          the copies from which the volume descends
//
// The marker is on the disk of the volume, so no pod can have the volume without it.
package primary
