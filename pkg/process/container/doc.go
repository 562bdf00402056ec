// Package container does the work of an init system if kelp runs in a container that has none: it
// reaps orphaned processes, and prepares the cgroup for pods.
package container
