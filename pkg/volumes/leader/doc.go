// Package leader performs the operations on volumes: backups, restores, moves, undeletes, prunes
// and checks. It records each step before it takes it, so the next leader finishes an operation.
package leader
