// Package timeline turns facts that have changed into events, and tells each incident of a period once.
package timeline
