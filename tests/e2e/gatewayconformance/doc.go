// Package gatewayconformance runs the official conformance suite of the Gateway API against kelp on a
// test host. Start it with make gateway-conformance. The suite sends requests itself, so it runs in a
// second process, in the network of the test host.
package gatewayconformance
