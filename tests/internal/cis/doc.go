// Package cis contains the controls of the CIS Kubernetes Benchmark 1.12, with their requirements
// in our own words, and how kelp meets them.
//
// Controls returns all of them, in the sections of the benchmark. Collect reads the state of a
// running host, and each Check is a pure function of that state, so that unit tests can run it on
// bad examples, too. Render returns the tables in docs/internals/cis-controls.md. tests/e2e/cis_test.go runs the
// checks on real hosts.
package cis
