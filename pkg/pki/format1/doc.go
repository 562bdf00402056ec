// Package format1 derives the keys that a cluster with format 1 lacks, and decrypts its values.
//
// Format 1 has neither a kubelet CA nor sealing keys. All servers need the same ones before they
// can read the cluster state, and so does a new machine that restores a snapshot. So each of them
// derives these keys from the service-account key, with which format 1 encrypted what only servers
// may read. A rotation of the CAs replaces them.
package format1
