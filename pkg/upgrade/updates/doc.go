// Package updates tells of new releases, and requests unattended upgrades and reboots.
//
//	signed list -> Catalog --+
//	nodes, Upgrades, clock --+-> Plan -> an ordinary Upgrade, a Summary and notices
//
// Plan is a pure function, and its State is in the cluster state, so any leader can continue. Package
// upgrade/cluster does the rest, behind its gate.
package updates
