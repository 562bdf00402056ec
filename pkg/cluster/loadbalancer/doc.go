// Package loadbalancer gives the components of a node one address for all servers of the cluster:
//
//	kubelet, kube-proxy, network -> 127.0.0.1 -> a healthy server
//
// It forwards TCP connections. Clients and servers authenticate each other, so it needs no keys. It
// checks each server every second and closes the connections to one that does not respond while
// another does, so that clients connect to that. If no server responds, it tries earlier ones and the
// configured address.
package loadbalancer
