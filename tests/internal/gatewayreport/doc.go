// Package gatewayreport decides whether a run of the Gateway API's conformance suite has passed. It does
// not import the suite, so that its tests are cheap.
package gatewayreport
