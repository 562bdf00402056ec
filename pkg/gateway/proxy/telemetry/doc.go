// Package telemetry records the requests of the gateway: as metrics by route, and as lines of JSON for the
// failed and slow ones, or for all if the access log is enabled.
package telemetry
