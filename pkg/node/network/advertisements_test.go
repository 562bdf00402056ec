package network

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/kelp-project/kelp/pkg/internal/nettest"
)

func TestHostAcceptsTheSameAdvertisementsWithForwarding(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ forwarding, before, want string }{
		"a plain host":        {"0", "default=1 eth0=1 eth1.7=1 eth2=0 eth3=2", "default=2 eth0=2 eth1.7=2 eth2=0 eth3=2"},
		"systemd-networkd":    {"0", "default=1 eth0=0", "default=2 eth0=0"},
		"a hardened host":     {"0", "all=0 default=0 eth0=0 eth1=1", "all=0 default=0 eth0=0 eth1=2"},
		"a later interface":   {"1", "default=2 eth0=2 eth1=1", "default=2 eth0=2 eth1=2"},
		"a router":            {"1", "default=1 eth0=1 lan0=1", "default=1 eth0=2 lan0=1"},
		"the network of pods": {"1", "default=2 flannel-v6.1=2 kelp0123=0 kelp4567=1", "default=2 flannel-v6.1=0 kelp0123=0 kelp4567=1"},
	} {
		root := t.TempDir()
		files := fstest.MapFS{ipv6Conf + "all/forwarding": {Data: []byte(c.forwarding + "\n")}}
		for entry := range strings.FieldsSeq(c.before) {
			link, value, _ := strings.Cut(entry, "=")
			files[ipv6Conf+link+"/accept_ra"] = &fstest.MapFile{Data: []byte(value + "\n")}
		}
		if err := os.CopyFS(root, files); err != nil {
			t.Fatal(err)
		}
		wanted := settings(root, dualStack(), "eth0")
		if last := wanted[len(wanted)-1]; last.path != ipv6Conf+"all/forwarding" {
			t.Errorf("%s: %s is written after forwarding is turned on", name, last.path)
		}
		writeSettings(root, wanted)
		for entry := range strings.FieldsSeq(c.want) {
			link, want, _ := strings.Cut(entry, "=")
			got, err := os.ReadFile(filepath.Join(root, ipv6Conf, link, "accept_ra"))
			if err != nil || strings.TrimSpace(string(got)) != want {
				t.Errorf("%s: accept_ra of %s is %q, %v, want %s", name, link, got, err, want)
			}
		}
	}
}

func TestLaterInterfaceAcceptsAdvertisements(t *testing.T) {
	t.Parallel()
	if !nettest.Isolate(t, "ip") {
		return
	}
	const conf = procSys + "/" + ipv6Conf
	runIn(t, "echo 1 >"+conf+"default/accept_ra")
	wanted := func() []setting { return settings(procSys, dualStack(), "lo") }
	applySettings(t.Context(), procSys, wanted())
	if got := runIn(t, "ip link add late0 type veth peer name late1; cat "+conf+"late0/accept_ra"); got != "2\n" {
		t.Errorf("accept_ra of a new interface is %q", got)
	}
	ctx, stop := withStop(t)
	done := make(chan struct{})
	go func() {
		defer close(done)
		restoreSettings(ctx, procSys, wanted)
	}()
	for _, link := range []string{"late0", "late1"} { // the watch has started before the second one
		runIn(t, "echo 1 >"+conf+link+"/accept_ra; ip link set "+link+" up") // as ifupdown does
		eventually(t, func() error {
			if got := runIn(t, "cat "+conf+link+"/accept_ra"); got != "2\n" {
				return fmt.Errorf("accept_ra of %s is %q", link, got)
			}
			return nil
		})
	}
	stop()
	<-done
}
