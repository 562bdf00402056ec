// Package telemetry records the requests of the gateway: as metrics by route, and as lines of JSON if
// the access log is enabled.
package telemetry
