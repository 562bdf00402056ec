package fencing

import (
	"net/netip"
	"time"
)

// Drill marks the data of a copy of a cluster that must never act as the original. It is part of the
// Epoch, so it changes with the datastore in one step, and each snapshot of the copy has it.
type Drill struct {
	Snapshot string    `json:"snapshot"` // the name of the restored file
	Since    time.Time `json:"since"`
	// Allow are the networks outside the copy that its pods may reach.
	Allow []netip.Prefix `json:"allow,omitempty"`
	// Original are the addresses of the original's machines, and its floating addresses. Allow does
	// not apply to them.
	Original []netip.Prefix `json:"original,omitempty"`
	// APIPorts are the ports of the original's API servers.
	APIPorts []uint16 `json:"apiPorts,omitempty"`
}

// Advertised returns the generation to report to other machines. That of a drill supersedes nothing.
func (g Generation) Advertised() Generation {
	if g.Drill != nil {
		return Generation{}
	}
	return g
}
