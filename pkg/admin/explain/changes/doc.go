// Package changes finds what was changed shortly before an application failed, and how to go back.
//
// It knows no mistakes. It walks from the failing object to all that this object depends on (package
// references), dates the last change of each (revisions.go and writes.go), and chooses the last change before
// the failure began (onset.go and choose.go). Pod templates are compared field by field (compare.go).
//
// All of that comes from what Kubernetes keeps. Only Observe sends requests, and kelp stores nothing.
package changes
