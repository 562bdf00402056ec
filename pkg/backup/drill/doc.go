// Package drill isolates a copy of a cluster from the original.
//
// The copy has the keys, settings and objects of the original, and each could reach it. Restrict
// turns off the settings. Firewall confines the pods, and separates the machine from those of the
// original. Adapt changes the objects that would bypass the firewall, or wait for another node.
package drill
