// Package vm boots a virtual machine with Debian's cloud kernel, cgroup version 2, and a root file
// system that is created from the installed packages. It tests what package hosts cannot: another
// kernel and real reboots. Emulation makes everything about ten times slower, so only one test uses
// it.
//
//	m, err := vm.Start(ctx, vm.Spec{Files: …, Units: …}) // kernel, disk, qemu
//	for line := range m.Lines { … }                      // its serial console
//
// It does not use KVM, which hangs at boot on the machines that run the tests.
package vm
