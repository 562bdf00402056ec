// Package child runs other processes. Output runs a program of the host. Work without a known bound
// gets a process of its own, so that it cannot take the memory of the daemon: the daemon calls Run,
// and the child calls Limits.Enforce.
package child
