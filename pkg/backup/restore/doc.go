// Package restore replaces the data of a stopped server, in a restore, a drill or a reset. PlanStart
// decides what a start does with its flags.
package restore
