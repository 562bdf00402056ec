// Package clusterdns adapts CoreDNS to the nodes of the cluster:
//
//   - With two nodes that can run it, CoreDNS gets a second replica. The operator's number of
//     replicas is never changed.
//   - The names of nodes resolve to their addresses.
//
// The leader runs it. The manifest of CoreDNS is one of the packaged components.
package clusterdns
