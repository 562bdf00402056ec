// Package cli is the command line of kelp. Each command parses its flags, calls one function of
// another package and prints the result.
//
// The flags of the configuration are generated from config.Fields, so a new setting needs no code
// here.
package cli
