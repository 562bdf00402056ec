// Package network sets up the pod network. flannel runs as a library and routes packets between
// nodes. The CNI plugins kelp-ptp and host-local connect each pod to the node by an interface of
// its own, and a packet with another source address than the pod's is dropped there.
//
// Conflist computes the CNI configuration, and NetConf flannel's. The CNI configuration is written
// as soon as the Node has its pod CIDRs, before flannel has started, because a Node is not Ready
// without it. It is written again if flannel's MTU differs. When kelp stops, the configuration,
// interfaces and rules stay, so that pods keep their network.
//
// When another program removes routes, addresses, packet rules or kernel settings, the kernel
// reports it, and they are restored. With network.backend none this package changes nothing.
//
// Upstream's limits: flannel's subnet manager reads the node's name from the environment and its
// configuration from a file, and flannel applies rules and leases only once.
//
// The table kelp_strangers closes the pod network to other machines. It knows a node by the addresses of
// its Node, and with VXLAN also by the random hardware address of flannel.1, because a router can change
// the source of its packets.
package network
