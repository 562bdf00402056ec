// Package earlygc avoids garbage collections while packages are initialized. They would take a
// quarter of the CPU time of a short command, such as kelp status. Import it for its side effect.
//
// It imports only the standard library, so that Go initializes it before the large packages.
package earlygc
