package preflight

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

// openSocket adds a process with a listening IPv4 socket to a directory that stands for /proc.
func openSocket(t *testing.T, proc string, pid int, command, protocol string, address [4]byte, port int) {
	t.Helper()
	inode := fmt.Sprintf("%d%05d", pid, port)
	state := map[string]string{"tcp": "0A", "udp": "07"}[protocol]
	line := fmt.Sprintf("0: %08X:%04X 00000000:0000 %s 00000000:00000000 00:00000000 00000000 0 0 %s 1\n", binary.NativeEndian.Uint32(address[:]), port, state, inode)
	list, process := filepath.Join(proc, "net", protocol), filepath.Join(proc, fmt.Sprint(pid))
	earlier, _ := os.ReadFile(list)
	err := errors.Join(
		os.MkdirAll(filepath.Dir(list), 0o700),
		os.WriteFile(list, append(earlier, line...), 0o600),
		os.MkdirAll(filepath.Join(process, "fd"), 0o700),
		os.WriteFile(filepath.Join(process, "comm"), []byte(command+"\n"), 0o600),
		os.Symlink("socket:["+inode+"]", filepath.Join(process, "fd", inode)),
	)
	if err != nil {
		t.Fatal(err)
	}
}

func TestProgramsOnPortsOfTheGatewayAreWarnings(t *testing.T) {
	t.Parallel()
	var everywhere [4]byte
	proc := t.TempDir()
	openSocket(t, proc, 5, "local", "tcp", [4]byte{127, 0, 0, 1}, 80)
	openSocket(t, proc, 6, "other", "tcp", everywhere, 8080)
	if found := checkGatewayPorts(config.Default(), observeGatewayPorts(proc)); len(found) > 0 {
		t.Errorf("loopback addresses and other ports are reported: %v", found)
	}

	openSocket(t, proc, 7, "nginx", "tcp", everywhere, 80)
	openSocket(t, proc, 7, "nginx", "tcp", [4]byte{192, 0, 2, 1}, 443)
	openSocket(t, proc, 8, "openvpn", "udp", everywhere, 443)
	taken := observeGatewayPorts(proc)
	found := checkGatewayPorts(config.Default(), taken)
	for _, want := range []string{"nginx (process 7) uses port 80 and port 443, so", "openvpn (process 8) uses UDP port 443, so"} {
		if got := texts(found, Warning); !strings.Contains(got, want) || len(found) != 2 {
			t.Errorf("got the warnings %q, want %q", got, want)
		}
	}

	for name, change := range map[string]func(*config.Config){
		"gateway":       func(c *config.Config) { c.Components.Disable = []string{"gateway"} },
		"load balancer": func(c *config.Config) { c.Components.Disable = []string{"servicelb"} },
		"node":          func(c *config.Config) { c.Components.DisableAgent = true },
	} {
		cfg := config.Default()
		change(&cfg)
		if found := checkGatewayPorts(cfg, taken); len(found) > 0 {
			t.Errorf("without a %s: got %v", name, found)
		}
	}
}

func TestGatewayInHostNetworkMayHaveItsPorts(t *testing.T) {
	t.Parallel()
	proc := t.TempDir()
	openSocket(t, proc, 7, "kelp-gateway", "tcp", [4]byte{}, 80)
	taken := observeGatewayPorts(proc)
	if found := checkGatewayPorts(config.Default(), taken); len(taken) != 1 || len(found) > 0 {
		t.Errorf("got %v for %v", found, taken)
	}
}
