// Package peers finds out which other nodes no longer respond. It asks their kernels, so a node whose
// kelp is busy or restarts is alive. Each node decides for itself, also while the API is down.
//
//	Unknown ─ an answer ─► Alive ─ ten probes without an answer ─► Silent ─ an answer ─► Alive
//
// A probe is an ICMP echo request. If those get no answer, it is also a TCP connection to the port of
// the kubelet, and then one to a pod, which the firewall of a host does not see as input. Probes are sent
// in rounds of a limited size, so a large cluster takes longer to notice.
package peers
