// Package servicelb implements Services of type LoadBalancer without pods. It writes the addresses
// of nodes to their status, and kube-proxy forwards connections to these addresses to the
// endpoints.
//
//	Services, Nodes, EndpointSlices, ports in use ─► decide (pure) ─► status, event
//
// A Service gets the address of a node only if all its ports are free there. The status lists the
// ports of each address, and the Service keeps them even if a process or pod needs one of them
// later. These ports are in use:
//
//   - those of kelp and of other Services, on all nodes
//   - the range of node ports, except for the node ports of the Service itself
//   - those of processes on a node, which the node reports (Listeners)
//   - host ports of pods, on their node
//
// The exception is a port for which the Service had to wait on a node. The condition kelp.io/WaitedForPorts
// records it, and the Service gives the addresses of that node back while a process listens on the port.
//
// If a port is in use on all nodes, the Service gets an address of network.loadBalancerAddresses. A
// Service can also request one of them, see pool. For those in a subnet of the nodes, the controller
// selects the candidates of package floating, by the Service that had the address first.
//
// At an address of the pool, only the node ports that other Services really have are in use. A request
// for an address outside the pool sets the condition kelp.io/AddressRequestIgnored and creates an event.
//
// A conflict sets the condition LoadBalancerPortsError and creates the event PortTaken. While it lasts,
// the condition kelp.io/AddressReserved keeps the addresses of the pool that the Service had. Services
// with a loadBalancerClass other than kelp.io/servicelb are ignored.
package servicelb
