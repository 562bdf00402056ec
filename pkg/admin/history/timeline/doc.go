// Package timeline turns facts that have changed into events, and tells each incident of a period once.
//
// An incident includes its alerts, the ends of its containers, and the workload or Service that is its cause.
// A failure that returns within a few minutes belongs to the same incident.
package timeline
