// Package network explains faults of the pod network, DNS, floating addresses and ports.
package network
