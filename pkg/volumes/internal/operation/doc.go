// Package operation stores the requests for the leader, and decides the steps of transfers.
package operation
