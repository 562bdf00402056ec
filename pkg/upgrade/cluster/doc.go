// Package cluster upgrades, restarts or reboots the nodes of a cluster, one after the other. The
// request is an Upgrade object, which a command or an administrator creates:
//
//	Upgrade -> Controller on the leading server: which node is next? -> status.nodes
//	                ^ versions and readiness of the Nodes                  |
//	                +---------- NodeUpgrader on each node <----------------+
//
// Decide contains the rules: servers before agents, one server at a time, the leading server last
// of them, and no further node after a failure. It only depends on objects in the API, so another
// server can continue.
//
// The gate records what works before the first node, and looks again after each one. If it is enforced, a
// failure takes back the nodes that the Upgrade has changed. Its state is in the status, too.
//
// A site passes the gate if it keeps the class of its status. A 401 or 403 must stay the same, another 4xx
// may become any status below 500 except these two, and 429 always passes. A site is exposed if it asked
// for a login and now lets the visitor in. An exposed site gets no extra time to start or to roll out.
//
// Nodes can read Upgrades but not write them. A node reports in annotations of its own Node, the
// only object that it may change. It answers a request for a restart or a reboot with the ID of its
// process or boot. The Controller copies that instance to the status. The node acts only while it is
// that instance, and is done when it reports another one.
package cluster
