// Package shutdown completes the kubelet's graceful node shutdown:
//
//	logind ─► hand over floating addresses ─► leave Services ─► kubelet stops pods ─► systemd stops kelp
//
// Upstream's kubelet stops pods while they still get requests, and reports them as Failed: bare pods
// never start again, and those of ReplicaSets pile up. So the Coordinator makes the kubelet wait until
// the node has left its Services, and withholds its reports. After the boot, the kubelet starts the
// same pods again, and needs no controller or scheduler for that. DNS and the gateway start first.
//
// The only node of a cluster stops its containers, and leaves their sandboxes to the end of the system.
package shutdown
