// Package diskcall is the child process in which package disk uses a disk that may hang. Programs of
// the host do not suit that: dd and sync of GNU, BusyBox and uutils differ in what they do.
//
// A binary that links this package becomes the child if it is started under Name. The child runs
// several times a minute, so it does its work during the initialization of this package, and exits.
// Go initializes packages in the order of their paths, as far as their imports allow. This package
// must import only small standard packages, so that it precedes the slow packages of Kubernetes.
package diskcall
