// Package apiserver runs kube-apiserver inside the kelp process. pkg/controlplane/listener accepts
// the connections and calls its handler.
//
// NewAPIServerCommand would install signal handlers, so options are set through their flag sets.
// kube-apiserver requires a TCP listener and gets one that never accepts. It also removes
// NOTIFY_SOCKET from the environment, so kelp has to read that before.
//
// The admission plugin SingleWriterUpdate names the pods that a new pod replaces in the annotation
// kelp.io/predecessors, and the older writers of a new workload's claim in kelp.io/possible-predecessors.
// The kubelet makes the new pod wait for them.
package apiserver
