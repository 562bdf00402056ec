// Package role turns an agent into a server, and a server that has left into an agent. The machine
// keeps its data directory and the key of its node, and so its name, pods and volumes.
//
// Of derives the role from the data directory. Check and CheckToken decide whether it may change. An
// agent joins like any new server. BecomeAgent saves a snapshot, and deletes what only servers may have
// after the cluster has accepted the machine as an agent.
package role
