// Package control explains faults of the control plane: the datastore, the API server and the
// controllers.
package control
