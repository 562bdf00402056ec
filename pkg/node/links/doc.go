// Package links makes the usual paths of CNI, containerd and NRI lead to those of kelp, because add-ons
// mount these paths. It changes nothing that other software has put there.
//
// Pods often mount the directory of a socket or a plugin, in which an absolute symbolic link would
// lead nowhere. So sockets get hard links, and plugins get relative links to a copy.
package links
