// Package gitops reads the objects that files and whole repositories would deploy. It builds
// kustomizations, and applies the namespaces of Flux and Argo CD and the variables of Flux. It uses no
// network and runs no program. What it cannot read is a Gap.
package gitops
