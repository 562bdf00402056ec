// Package together finds the claims that must be on one node, because a pod mounts them together.
package together
