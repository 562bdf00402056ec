// Package lost takes a node out of service when a person declares it lost, and puts it back when the
// machine returns. The taint of the Node is the only record, so each step is safe to repeat.
package lost
