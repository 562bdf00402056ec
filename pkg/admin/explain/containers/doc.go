// Package containers compares what containers do with what their pods declare: ports, probes, commands,
// mounts, written data, variables and claims. A difference explains a failure, or else is a note. It never
// changes a verdict.
package containers
