// Package installation keeps what belongs to the binary of a machine: the unit and the scripts that
// install.sh has written, and the versions from which the machine has returned.
//
// An upgrade replaces these files before its restart, so that the new unit is on trial with the new binary.
// Each confirmed start also checks them, because a user can replace the binary alone.
package installation
