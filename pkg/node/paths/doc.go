// Package paths tries the paths that pods of this node need: to the Services of the API, DNS and the
// gateway, and to pods of other nodes. If one fails, it finds what on the host is in the way.
//
// The packets come from a network namespace that is connected like a pod, so they meet the same routes
// and rules. The result never changes the readiness of a component: neither a restart nor a rollback
// opens a firewall.
//
// A path is skipped if its failure has another explanation: kube-proxy is disabled, no live node runs a
// pod of the Service, a NetworkPolicy may reject it, or the other node is down or runs another version.
package paths
