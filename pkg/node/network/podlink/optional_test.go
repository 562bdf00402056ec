package podlink

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/containernetworking/cni/pkg/skel"

	"github.com/kelp-project/kelp/pkg/internal/nettest"
)

// ownNetwork has placeholders for a directory and for what the pod asks for.
const ownNetwork = `{"cniVersion": "1.0.0", "name": "kelp", "type": "kelp-ptp", "history": "%s/history",
	"ipam": {"type": "host-local", "dataDir": "%[1]s", "ranges": [[{"subnet": "10.42.3.0/24"}], [{"subnet": "2001:db8::/64"}]]},
	"optional": [{"type": "portmap", "capabilities": {"portMappings": true}}, {"type": "bandwidth", "capabilities": {"bandwidth": true}}],
	"runtimeConfig": {%s}}`

const loggingPlugin = `#!/bin/sh
printf '%s ' "$CNI_COMMAND" "${0##*/}" >>"${0%/*}/log"
echo '{"cniVersion": "1.0.0"}'
`

// The directory of the plugins has no host-local.
func TestOnlyPluginsThatThePodUsesAreRun(t *testing.T) {
	if !nettest.Isolate(t) {
		return
	}
	const port, limit = `"portMappings": [{"hostPort": 80}]`, `"bandwidth": {"ingressRate": 1000}`
	for asked, want := range map[string]string{
		"":                                      "",
		`"portMappings": [], "bandwidth": null`: "",
		port:                                    "ADD portmap DEL portmap",
		port + "," + limit:                      "ADD portmap ADD bandwidth DEL bandwidth DEL portmap",
	} {
		dir := t.TempDir()
		t.Setenv("CNI_PATH", dir)
		for _, name := range []string{"portmap", "bandwidth"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(loggingPlugin), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		args := &skel.CmdArgs{ContainerID: "0123456789abcdef", Netns: nettest.New(t), IfName: "eth0", StdinData: fmt.Appendf(nil, ownNetwork, dir, asked)}
		printed(t, func() error { return add(args) })
		checkReserved(t, dir, 2)
		if err := del(args); err != nil {
			t.Fatal(err)
		}
		checkReserved(t, dir, 0)
		log, _ := os.ReadFile(filepath.Join(dir, "log")) // it is missing if none has run
		if got := strings.TrimSpace(string(log)); got != want {
			t.Errorf("for {%s}, the commands were %q, want %q", asked, got, want)
		}
	}
}

func TestAllAddressesAreReservedOrNone(t *testing.T) {
	dir := t.TempDir()
	conf := fmt.Appendf(nil, ownNetwork, dir, "")
	if _, err := allocate(&skel.CmdArgs{ContainerID: "a", StdinData: conf}, addresses("10.42.3.2", "2001:db8::2")); err != nil {
		t.Fatal(err)
	}
	if _, err := allocate(&skel.CmdArgs{ContainerID: "b", StdinData: conf}, addresses("10.42.3.3", "2001:db8::2")); err == nil {
		t.Error("two pods have the same address")
	}
	checkReserved(t, dir, 2)
}

func checkReserved(t *testing.T, dir string, want int) {
	t.Helper()
	r, err := readReservations(filepath.Join(dir, "kelp"))
	if err != nil || len(r.addresses) != want {
		t.Errorf("%v are reserved, want %d addresses: %v", r.addresses, want, err)
	}
}
