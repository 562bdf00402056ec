// Package program finds the executable of a process, and has settings for running other programs.
package program
