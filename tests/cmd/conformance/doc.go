// Command conformance runs the official conformance tests of Kubernetes against a cluster on test hosts,
// and writes the result into docs/internals/conformance.md. With -runtime it runs those of container runtimes.
// Start it with make conformance or make critest. scripts/conformance builds the tests and their images.
package main
