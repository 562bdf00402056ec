// Package nodes judges machines: their Nodes, disks, certificates and upgrades.
package nodes
