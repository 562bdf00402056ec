// Newmachine runs the first commands of the README and make dist, unchanged, as root in a fresh clone on
// a test host. scripts/test-debian13 creates the system that it boots, and passes apt's sources for it
// on the standard input. Arguments take the place of the commands.
//
// The test hosts of make test run inside this host. It has the Go of this machine and its caches,
// because another version would compile everything again. Its network reaches only a relay to this
// machine's mirrors of Debian's packages and Go's modules.
package main
