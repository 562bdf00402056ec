// Package restartreport is what a node reports about restarts and reboots, in an annotation of its
// own Node.
package restartreport
