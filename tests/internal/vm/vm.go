package vm

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Spec describes a virtual machine.
type Spec struct {
	// Dir is a cache for the unpacked kernel.
	Dir string
	// Files are files to copy: source by path on the disk.
	Files map[string]string
	// Texts are files to write: content by path on the disk.
	Texts map[string]string
	// Enable lists the units to start at boot, which are in Texts.
	Enable []string
	// Memory is the machine's memory in megabytes.
	Memory int
}

// Machine is a running virtual machine.
type Machine struct {
	// Lines returns the lines of the serial console. It is closed when the machine is off.
	Lines <-chan string

	temp  string
	qemu  *exec.Cmd
	ended chan error
}

// Start creates the disk and boots the machine. The caller must call Stop.
func Start(ctx context.Context, spec Spec) (*Machine, error) {
	k, err := fetchKernel(ctx, filepath.Join(spec.Dir, "kernel"))
	if err != nil {
		return nil, err
	}
	temp, err := os.MkdirTemp("/var/tmp", "kelp-vm")
	if err != nil {
		return nil, fmt.Errorf("create directory of the virtual machine: %w", err)
	}
	m := &Machine{temp: temp, ended: make(chan error, 1)}
	if err := m.start(ctx, k, spec); err != nil {
		_ = os.RemoveAll(temp)
		return nil, err
	}
	return m, nil
}

func (m *Machine) start(ctx context.Context, k kernel, spec Spec) error {
	root, disk, initrd := filepath.Join(m.temp, "root"), filepath.Join(m.temp, "disk"), filepath.Join(m.temp, "initrd")
	if err := os.Mkdir(root, 0o755); err != nil {
		return fmt.Errorf("create directory of the disk: %w", err)
	}
	if err := fill(ctx, root, k, spec); err != nil {
		return err
	}
	if err := makeInitrd(ctx, root, k, initrd); err != nil {
		return err
	}
	if _, err := output(ctx, "mke2fs", "-q", "-t", "ext4", "-d", root, disk, "8G"); err != nil {
		return err
	}
	m.qemu = exec.CommandContext(ctx, "qemu-system-x86_64",
		// With two processors, QEMU 7.2 can keep running a breakpoint that the kernel has removed after
		// patching its code. Both processors then hang.
		"-accel", "tcg", "-smp", "1", "-m", fmt.Sprint(spec.Memory),
		"-cpu", "Westmere", // without AVX and fast string instructions, which are slow in emulation
		// Each instruction takes a nanosecond on the machine's clock, and idle time is skipped. So
		// timeouts and periodic work are as on a small real machine, however slow the emulation is.
		"-icount", "shift=0,sleep=off", "-rtc", "clock=vm",
		"-kernel", k.image, "-initrd", initrd,
		"-append", "console=ttyS0 quiet net.ifnames=0 mitigations=off systemd.unified_cgroup_hierarchy=1 systemd.show_status=0",
		"-drive", "if=virtio,format=raw,cache=unsafe,file="+disk,
		"-nic", "user,model=virtio-net-pci,restrict=on", // without access to other networks
		"-nographic", "-nodefaults", "-serial", "stdio")
	console, err := m.qemu.StdoutPipe()
	if err != nil {
		return fmt.Errorf("open console: %w", err)
	}
	var stderr strings.Builder
	m.qemu.Stderr = &stderr
	if err := m.qemu.Start(); err != nil {
		return fmt.Errorf("start qemu: %w", err)
	}
	lines := make(chan string, 10000)
	m.Lines = lines
	go func() {
		scanner := bufio.NewScanner(console)
		for scanner.Scan() {
			lines <- strings.TrimRight(scanner.Text(), "\r")
		}
		if err := m.qemu.Wait(); err != nil {
			err = fmt.Errorf("run qemu: %w: %s", err, stderr.String())
			m.ended <- err
		}
		close(lines)
		close(m.ended)
	}()
	return nil
}

// Stop turns the machine off and removes its disk.
func (m *Machine) Stop() error {
	_ = m.qemu.Process.Kill() // fails if it has exited
	for range m.Lines {       // unblocks the reader
	}
	<-m.ended
	if err := os.RemoveAll(m.temp); err != nil {
		return fmt.Errorf("remove directory of the virtual machine: %w", err)
	}
	return nil
}
