//go:build vm

package e2e

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/vm"
)

// vmLimit limits each test. Emulation is about ten times slower than a real machine.
const vmLimit = 30 * time.Minute

// vmPrelude begins each script. The script prints its results on the console, in lines that start
// with @@.
const vmPrelude = `#!/bin/bash
exec >/dev/ttyS0 2>&1
say() { echo "@@ $*"; }
fail() {
	say "failed: $*"
	kelp status
	kelp kubectl get pods -A -o wide
	kelp kubectl describe pods
	journalctl -u kelp -o cat --no-pager -n 100
	systemctl poweroff -ff
}
until_is() { # WHAT WANT COMMAND...
	for ((i = 0; i < 60; i++)); do
		began=$SECONDS
		got=$("${@:3}" 2>&1) && [ "$got" = "$2" ] && return
		# Each attempt takes seconds of processor time, which the awaited process needs, too.
		sleep $((1 + 2 * (SECONDS - began)))
	done
	fail "$1 is $got, not $2"
}
retry() { # COMMAND...
	for ((i = 0; i < 10; i++)); do
		"$@" && return
		sleep 5
	done
	return 1
}
modprobe -a overlay nf_tables vxlan veth virtio_net
ip link set eth0 up && ip addr add 10.0.2.15/24 dev eth0 && ip route add default via 10.0.2.2
`

const vmUnit = `[Unit]
Description=the smoke test
[Service]
Type=oneshot
ExecStart=/root/smoke
TimeoutStartSec=infinity
`

// vmStarting lets one machine start at a time, because the first one unpacks the kernel.
var vmStarting sync.Mutex

// startMachine boots a machine with kelp and the test application, which runs a script at each boot.
func startMachine(ctx context.Context, t *testing.T, spec vm.Spec, script string) *vm.Machine {
	t.Helper()
	vmStarting.Lock()
	defer vmStarting.Unlock()
	binary, err := hosts.Binary()
	if err != nil {
		t.Fatal(err)
	}
	image, err := hosts.WebImage(ctx)
	if err != nil {
		t.Fatal(err)
	}
	archive := filepath.Join(t.TempDir(), "web.tar")
	if err := hosts.WriteArchive(archive, "example.test/web:1", image); err != nil {
		t.Fatal(err)
	}
	if spec.Dir, err = filepath.Abs("../../.build/vm"); err != nil {
		t.Fatal(err)
	}
	spec.Files[hosts.KelpPath], spec.Files["/var/lib/kelp/images/web.tar"] = binary, archive
	spec.Texts["/etc/systemd/system/kelp.service"] = strings.NewReplacer("TimeoutStartSec=5min", "TimeoutStartSec=10min", "WatchdogSec=2min", "WatchdogSec=20min", "Restart=no", "Restart=on-failure").Replace(hosts.Unit("server"))
	spec.Texts["/etc/systemd/system/smoke.service"], spec.Texts["/root/smoke"] = vmUnit, vmPrelude+script
	spec.Enable = []string{"kelp.service", "smoke.service"}
	m, err := vm.Start(ctx, spec)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
	})
	return m
}

// runMachine runs a script until the machine is off, and returns its results. It fails unless each of
// wanted begins one of them.
func runMachine(t *testing.T, spec vm.Spec, script string, wanted ...string) (steps []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), vmLimit)
	defer cancel()
	started := time.Now()
	var console []string
	for line := range startMachine(ctx, t, spec, script).Lines {
		console = append(console, line)
		if _, step, ok := strings.Cut(line, "@@ "); ok {
			t.Logf("%7s %s", time.Since(started).Round(100*time.Millisecond), step)
			steps = append(steps, step)
		}
	}
	for _, want := range wanted {
		if !containsStep(steps, want) {
			t.Errorf("the script did not print %q; the console:\n%s", want, strings.Join(console, "\n"))
			break
		}
	}
	return steps
}

func containsStep(steps []string, prefix string) bool {
	return slices.ContainsFunc(steps, func(s string) bool { return strings.HasPrefix(s, prefix) })
}
