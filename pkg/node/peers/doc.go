// Package peers finds out which other nodes no longer serve. Each node decides for itself, also while the
// API is down. It avoids the pods of a peer for one of three reasons:
//
//	machine  ten probes of its kernel get no answer, or it has never answered while others do
//	path     ten probes of its pods get no answer, which take the way of the traffic
//	frozen   its kelp has stopped probing, and its pods accept connections without serving them
//
// Only the first makes a peer Silent, which counts towards the replacement of its pods. A node whose kelp
// is busy or restarts is alive.
//
// A probe is an ICMP echo request. If those get no answer, it is also a TCP connection. Probes are sent in
// rounds of a limited size, so a large cluster takes longer to notice. Those for a machine say which nodes
// the sender avoids. From that, a node learns whether a fault is its own: see Standing.
//
// A pod counts as reachable if a network policy protects it, or a firewall rejects the probe as
// "administratively prohibited". With another CNI plugin or policy engine, only a pod in the node's pod
// CIDR that has answered before counts.
package peers
