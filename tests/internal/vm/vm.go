package vm

import (
	"context"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// Spec describes a virtual machine.
type Spec struct {
	Arch    string    // amd64 or arm64
	Memory  int       // in megabytes
	System  string    // the directory that scripts/vmdisk prints; it stays unchanged
	Files   string    // a directory, of which the machine has a copy in /mnt
	Temp    string    // a directory for the disk with that copy
	Ports   []int     // the TCP ports to forward
	Console io.Writer // gets the output of the serial console and of QEMU
}

// emulators has the command and the serial port of each architecture. The processors lack what is
// slow in emulation: AVX, fast string instructions, pointer authentication and SVE. With QEMU 7.2, a guest's
// kernel has crashed with corrupt flags right after cmpxchg16b, which Linux and Go can do without.
var emulators = map[string]struct{ command, console string }{
	"amd64": {"qemu-system-x86_64 -cpu Westmere,-cx16", "ttyS0"},
	"arm64": {"qemu-system-aarch64 -machine virt -cpu cortex-a53", "ttyAMA0"},
}

// Machine is a running virtual machine.
type Machine struct {
	// Addresses has the address on this machine for each forwarded port.
	Addresses map[int]string

	qemu *exec.Cmd
}

// Start turns a machine on. The caller must call Stop.
func Start(ctx context.Context, spec Spec) (*Machine, error) {
	files := filepath.Join(spec.Temp, "files")
	if out, err := exec.CommandContext(ctx, "mke2fs", "-q", "-t", "ext4", "-d", spec.Files, files, "2G").CombinedOutput(); err != nil {
		return nil, fmt.Errorf("create disk with files: %w: %s", err, out)
	}
	addresses, err := freeAddresses(append([]int{shellPort}, spec.Ports...))
	if err != nil {
		return nil, err
	}
	network := "user,id=net,restrict=on,ipv6=off" // without access to other networks
	for port, address := range addresses {
		network += fmt.Sprintf(",hostfwd=tcp:%s-:%d", address, port)
	}
	emulator := emulators[spec.Arch]
	args := append(strings.Fields(emulator.command),
		// With two processors, QEMU 7.2 can keep running a breakpoint that the kernel has removed after
		// patching its code. Both processors then hang.
		"-accel", "tcg", "-smp", "1", "-m", fmt.Sprint(spec.Memory),
		// Each instruction takes a nanosecond on the machine's clock. So timeouts and periodic work are
		// as on a small real machine, however slow the emulation is.
		"-icount", "shift=0", "-rtc", "clock=vm",
		"-kernel", filepath.Join(spec.System, "kernel"), "-initrd", filepath.Join(spec.System, "initrd"),
		"-append", "quiet mitigations=off cryptomgr.notests init_on_alloc=0 console="+emulator.console,
		"-drive", "if=virtio,format=raw,snapshot=on,file="+filepath.Join(spec.System, "disk"),
		"-drive", "if=virtio,format=raw,readonly=on,file="+files,
		"-netdev", network, "-device", "virtio-net-pci,netdev=net,romfile=", "-device", "virtio-rng-pci",
		"-display", "none", "-nodefaults", "-serial", "stdio")
	qemu := exec.Command(args[0], args[1:]...)
	qemu.Stdout, qemu.Stderr = spec.Console, spec.Console
	qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := qemu.Start(); err != nil {
		return nil, fmt.Errorf("start QEMU: %w", err)
	}
	return &Machine{Addresses: addresses, qemu: qemu}, nil
}

// freeAddresses returns an unused loopback address for each port.
func freeAddresses(ports []int) (map[int]string, error) {
	addresses := map[int]string{}
	for _, port := range ports {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, fmt.Errorf("find free port: %w", err)
		}
		defer listener.Close() // after the loop, so that they differ
		addresses[port] = listener.Addr().String()
	}
	return addresses, nil
}

// Stop turns the machine off, which discards its changes to the disk.
func (m *Machine) Stop() {
	_ = m.qemu.Process.Kill() // fails if it has exited
	_ = m.qemu.Wait()         // reports the signal
}
