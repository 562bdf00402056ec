// Package child runs work without a known bound in a process of its own, so that it cannot take the
// memory of the daemon. The daemon calls Run, and the child calls Limits.Enforce.
package child
