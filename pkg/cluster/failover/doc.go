// Package failover replaces the pods of a dead node long before Kubernetes would.
//
// Each server is a Witness of which machines it reaches. The Controller runs on the leader. It takes a
// node for dead if its Lease is stale, no server reaches it, and most servers have seen it fall silent.
// Such a machine may still run behind a partition, so only pods that can safely run twice are
// replaced: see WhyPodStays.
//
// The Spreader makes sure beforehand that one machine does not have all replicas of a Deployment. It undoes
// a move whose new pod does not start, and taints that node for some seconds, so that the replacement starts
// elsewhere. If the scheduler puts a pod back, it tries again only after another node has become ready.
//
// The Controller stores nothing. It reports the Node's condition as the node controller would later, and
// the kubelet reverts that when it returns.
package failover
