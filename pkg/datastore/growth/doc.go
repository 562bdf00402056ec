// Package growth finds the objects that make a datastore grow fast. Each write adds a revision, which stays until the
// API server compacts it five to ten minutes later. So the growth is the sum of the recent writes.
//
// The package gets only keys and sizes, and does nothing between writes.
package growth
