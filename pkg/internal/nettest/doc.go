// Package nettest isolates the network of tests, with network namespaces and reserved ports.
package nettest
