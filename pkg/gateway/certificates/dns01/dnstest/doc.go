// Package dnstest runs BIND for tests.
package dnstest
