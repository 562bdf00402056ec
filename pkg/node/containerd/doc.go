// Package containerd runs containerd in kelp's process, with its own root, state and sockets, so
// that it does not conflict with a Docker or containerd that is already on the machine.
//
// Config computes the configuration. The user's drop-ins are merged into it: TOML files of any
// version that containerd still reads. They cannot change the keys in ownedKeys, and unknown keys
// are errors. Run generates hosts.toml files from registries.yaml, also when that changes, and runs
// containerd. Containers keep running when it stops, and the next start adopts their shims.
//
// Each layer is on the disk before containerd records it as unpacked. Package layers repairs those
// that are damaged.
//
// containerd listens on two unix sockets for root only (gRPC with the CRI, ttrpc for shims). The
// streaming server of the CRI listens on a free port of the loopback address; its URLs contain
// a one-time token.
//
// Upstream's limits: plugins store their configuration in package variables and register Prometheus
// metrics globally, so a process can run containerd only once. A plugin that fails to load is only
// logged unless it is required.
package containerd
