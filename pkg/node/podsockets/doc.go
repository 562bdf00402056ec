// Package podsockets tells servers on which sockets the pods of this node listen.
//
// A server could find a closed port by connecting to it. But MariaDB blocks a host that keeps connecting
// without a login, servers for SSH and mail ban such hosts, and UDP has no connections.
package podsockets
