// Package view builds the view of a period from the records of all servers.
//
// An outage may hide in time without a record, or whose requests a pod of the gateway has not reported. Such
// time counts neither for nor against a site, and never yields a plain 100 %. Time in which the requests of
// package gate failed counts in full, although the gate asks only one pod of the gateway.
package view
