// Package machines lists the machines of a cluster and removes them. A machine has a record in the
// registry, a Node unless it runs no kubelet, and an etcd member if it is a server of an etcd
// cluster.
//
// Ephemeral agents are evicted after five minutes without contact, but not while most Nodes are
// unreachable, because the network is then the likely cause. The five minutes start again after such an
// outage, after a restore and with a new leader. A machine that responds keeps its address.
package machines
