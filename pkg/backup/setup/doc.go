// Package setup sets up the backups of a running cluster, and proves them.
//
// A Request of the user becomes a Plan. Each Server first tries the plan without a change. Only then the
// keys go to a Secret, and each server writes its part of the settings to a drop-in, which it reloads like
// any other. All steps are safe to repeat. Prove saves a backup and reads it back, and a Sheet says how to
// recover from it. An Adoption gives the cluster the directory that earlier formats stored on each server.
package setup
