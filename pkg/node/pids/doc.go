// Package pids shares the processes of a machine between its pods, kelp and the host. Like the kernel, it counts each
// thread as a process.
//
// The kubelet enforces the limits. A Guard adds what the kubelet lacks: it limits the pods that are older than the
// limit, names the pods that reach a limit, and makes room when several pods together use up the processes for pods.
// The kubelet's signal pid.available cannot do that, because it ignores the limit of a container around kelp.
package pids
