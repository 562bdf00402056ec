// Package namespace restores one namespace from a snapshot into the running cluster:
//
//	choose a state ─► select objects ─► compare with the cluster ─► find the data of claims ─► create in phases
//
// A History chooses the state if the user names no snapshot. Restore creates objects through the API, and leaves those
// that exist alone. A new object has the field manager fieldowner.Restore until it has its status, owners and former
// managers. That is all the state that a second run needs to continue an interrupted one.
//
// Migrate does the same for all objects that kubectl has exported from k3s.
package namespace
