// Package hostruntime connects a node to the containerd or CRI-O of its host, and keeps a node from
// changing its runtime while pods run. kelp neither starts nor configures such a runtime.
package hostruntime
