// Package program finds the executable of a process.
package program
