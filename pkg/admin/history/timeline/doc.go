// Package timeline turns facts that have changed into events, and folds the events of a period into incidents.
package timeline
