// Package daemon is the start sequence that servers and agents share. Run checks the machine and the
// configuration, locks the data directory, prepares the data, and supervises the components. A Role
// provides the steps that differ.
package daemon
