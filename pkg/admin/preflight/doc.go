// Package preflight checks the host before kelp changes anything on it. Each finding says what to
// do.
//
// Run is the first step of kelp server and kelp agent. Inspect also runs slow checks, for kelp
// check and kelp doctor. Both only read, except that the kernel may load modules when a feature is
// tried.
//
// Each check is a pure function of what a small observer found. Kernel features are tried in a
// temporary network namespace where possible: a module that is listed may still be missing or
// forbidden.
package preflight
