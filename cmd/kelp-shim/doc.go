// Command kelp-shim is containerd's shim for runc with the additions of package shim. kelp installs it
// under upstream's name, containerd-shim-runc-v2.
package main
