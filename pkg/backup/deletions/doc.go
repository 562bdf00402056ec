// Package deletions keeps the objects of a namespace as they were before somebody began to delete them.
//
// The Recorder of each server watches the datastore, and groups the deletions in a namespace into bursts. If a burst
// deletes the namespace, or a claim, a Secret or a workload, and the namespace had a bound claim, the Recorder reads
// the revision before the burst, and saves it as a snapshot of that namespace alone. All servers see the same
// revisions, so they give their files the same names, and need not copy them.
//
// The files are in a directory of their own, which the schedule, the uploads and the retention of the cluster's
// snapshots do not read. Commands list, read and delete them through a Client.
//
// A new burst begins when an object is deleted that was created or changed after the current burst began. After a
// restart, the Recorder reads the missed revisions from the datastore. Beyond the limit of the size, the snapshots of
// claims that were less than a day old go first, and those for whose data a claim waits go last. No snapshot expires
// while a node does not list its trash.
package deletions
