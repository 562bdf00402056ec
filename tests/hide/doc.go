// Package hide keeps unit tests away from a cluster on the same machine, such as that of make run,
// and their mounts away from other tests.
package hide
