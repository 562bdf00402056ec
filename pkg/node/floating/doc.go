// Package floating keeps addresses reachable while machines fail: api.virtualAddress, and those of
// network.loadBalancerAddresses that are in a subnet of the nodes.
//
//	machines ── Report ──► leader ── candidates ──► ConfigMap ──► Announcer ── ARP, NDP ──► network
//
// The API only distributes the candidates of each address. Which of them has it is decided on the
// network, so it needs no lease and no quorum:
//
//   - The holder assigns the address to its interface and announces it regularly. The kernel
//     responds for the address, also while kelp restarts.
//   - Without announcements, the other candidates probe the address. If there is no response, they
//     take it in the order of their ranks. A machine that still hears the holder responds for it.
//   - A machine that hears nobody, not even a router, takes no address and releases its own.
//   - A holder that cannot serve the address offers it, and keeps it until another one has taken it.
//     So does one that misses a node which others reach. A holder that is frozen, or that most nodes
//     miss, is ignored.
//   - Of two holders, the one with the lower rank releases the address. All give way to a machine
//     that is no candidate. If they do not hear each other, a third machine or the API tells them.
//
// The type contest has these rules as pure functions. The pacer limits the packets of all addresses.
package floating
