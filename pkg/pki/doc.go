// Package pki issues, renews and rotates the cluster's CAs, certificates and kubeconfigs. Table
// lists them, Plan compares the table with the files on disk, and Engine issues what is due:
//
//	Table(cfg) ─┐
//	Read(disk) ─┼─► Plan ─► keys, certificates, kubeconfigs
//	now ────────┘
//
// Engine never replaces an existing CA; an invalid one is an error. It creates CAs only while the machine
// has no cluster. The content of a certificate comes from the configuration only, never from a request.
// Package rotation replaces the CAs of a running cluster.
package pki
