// Package podlink connects a pod to its node by a point-to-point interface.
//
// Each pod has a veth pair. Its address is a /32 or /128, so its only neighbor is the node, which
// routes all of its packets. Packets between pods pass the node's forward chain, and pods cannot
// exchange ARP, neighbor discovery or router advertisements.
//
//	pod: 10.42.0.5/32, default via 10.42.0.1 ──veth── node: 10.42.0.1/32, route to 10.42.0.5/32
//
// The hardware addresses are static and there is no duplicate address detection, so a pod can send
// at once.
//
// The packages of host-local reserve the addresses, on a tmpfs. kelp-ptp selects them from the
// History: host-local alone would assign an address again right after a reboot or a deletion.
//
// Plugin is the CNI plugin kelp-ptp, which creates links. Package network repairs them. This
// package has few dependencies, so that the plugin stays small.
package podlink
