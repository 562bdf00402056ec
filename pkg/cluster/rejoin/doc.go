// Package rejoin compares a server with the others, so that it never serves outdated data or takes the
// place of a running server.
//
// Before the datastore starts, Peers.CheckCopy stops a copy of a running server, and Peers.Rejoin
// replaces outdated data with that of the other servers. While a server runs, its Monitor restarts it
// when its data is superseded, and notifies servers that run with an old copy of the data.
package rejoin
