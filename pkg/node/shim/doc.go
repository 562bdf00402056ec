// Package shim runs containerd's shim for runc, and lets several pods share one.
//
// containerd runs the program with the command start for each pod. That selects a group, and writes
// its name to upstream's annotation. The first pod of a group starts the process that serves all of
// them. After each container, containerd runs the command delete.
//
// A group is a directory next to the sockets of the shims, with a link to the bundle of each pod. The
// shim ends when it could remove that directory. The kernel removes only an empty one, and creates no
// link in a removed one, so no pod joins a shim that is ending.
//
// The host can remove or break crun under its containers. So the shim signals, kills and deletes containers
// without their runtime, and creates a container with runc if crun fails, unless a user insists on crun.
//
// This package has few dependencies, because the program starts three times for each pod.
package shim
