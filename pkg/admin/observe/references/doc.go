// Package references follows the references between objects, and finds the first one that is broken. Its
// Graph says which workload owns a pod, and what an object needs.
//
// The functions whose names begin with Of list what an object needs. The table in follow.go says for each
// kind how to look it up. Only the gateway knows which references of a route matter, so the links of a route
// are the references that the gateway could not resolve.
package references
