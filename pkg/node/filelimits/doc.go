// Package filelimits shortens the files of the kubelet and the runtime that a pod can make grow.
//
// These are runc's log, which gets a line for each exec that fails; the files that are mounted into a
// container, such as its termination log and /etc/hosts; and logs that outrun their rotation. The limits
// are far above normal use. A file can exceed its limit by what a pod writes between two passes.
// Volumes, emptyDir and the container's own files are never touched.
package filelimits
