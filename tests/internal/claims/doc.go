// Package claims declares which packages and files each scenario of tests/e2e is about. The program
// tests/cmd/changed chooses tests with it, and tests/rules checks that it is complete.
//
// A scenario claims what it checks, not all that it passes through: each claim makes every change of
// that package wait for the scenario. It need not claim its own source, or the pages whose blocks it
// runs.
package claims
