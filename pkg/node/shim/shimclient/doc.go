// Package shimclient is what other processes need of a shim. Unlike package shim, it registers no
// plugins of containerd.
package shimclient
