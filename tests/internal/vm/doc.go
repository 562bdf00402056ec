// Package vm boots an emulated machine with a minimal Debian 13: its cloud kernel, cgroup v2, udev,
// AppArmor, networkd, resolved, and nft without iptables. It tests what package hosts cannot: another
// kernel, another architecture and real reboots. scripts/vmdisk creates the disk.
//
// Emulation is ten to thirty times slower, and each start of the kelp binary takes seconds. So tests
// use the API and the sites from outside, through forwarded ports.
//
// It does not use KVM, which hangs at boot on the machines that run the tests.
package vm
