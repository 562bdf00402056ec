// Package restic runs the restic program, version 0.14 or later.
//
// restic gets its password and its client key as file descriptors, never as arguments. It runs at a
// low priority, and ends with kelp.
package restic
