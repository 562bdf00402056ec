// Package fencing orders the generations of a cluster's data, so that machines recognize outdated
// data and do not use it. A Generation is an Epoch, which each restore and reset starts, and the Stage
// to which the datastore has grown since.
package fencing
