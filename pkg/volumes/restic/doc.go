// Package restic runs the restic that kelp ships. restic 0.14 must be able to read what it writes.
//
// restic gets its password and its client key as file descriptors, never as arguments. It runs at a
// low priority, and ends with kelp.
package restic
