// Package references follows the references between objects, and finds the first one that is broken.
//
// The functions OfPod, OfClaim and OfWebhook list what an object needs. The table in follow.go says for
// each kind how to look it up. The gateway resolves the references of routes itself, when it compiles
// them, and its reports have the result.
package references
