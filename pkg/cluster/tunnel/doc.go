// Package tunnel lets servers connect to agents that they cannot reach directly, because of NAT or
// a firewall. Each agent keeps a connection to each server and serves HTTP/2 on it. The server
// sends CONNECT requests, and the agent connects to the requested address if it is the node's own
// or that of a pod.
//
// The egress selector of the API server sends all connections to kubelets, pods and webhooks to a
// unix socket. Egress finds the node of an address and uses its tunnel, or connects directly if
// there is none. KubeletRedirects does the same for pods that connect to kubelets, such as
// Prometheus.
package tunnel
