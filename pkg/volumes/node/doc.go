// Package node runs the leader's jobs on the machine that has the data, and empties its trash.
package node
