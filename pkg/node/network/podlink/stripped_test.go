package podlink

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/containernetworking/cni/pkg/skel"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/nettest"
)

func TestStrippedConfigurationReleasesAddresses(t *testing.T) {
	if !nettest.Isolate(t) {
		return
	}
	runtime.LockOSThread() // only this thread gets an empty /run
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("tmpfs", "/run", "tmpfs", 0, ""); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Dir(ownReservations)
	whole := fmt.Appendf(nil, ownNetwork, dir, "")
	pod := &skel.CmdArgs{ContainerID: "0123456789abcdef", IfName: "eth0", StdinData: whole}
	if _, err := allocate(pod, addresses("10.42.3.2", "2001:db8::2")); err != nil {
		t.Fatal(err)
	}
	other := &skel.CmdArgs{ContainerID: "fedcba9876543210", IfName: "eth0", StdinData: whole}
	if _, err := allocate(other, addresses("10.42.3.3", "2001:db8::3")); err != nil {
		t.Fatal(err)
	}
	conf, err := parse(whole)
	if err != nil {
		t.Fatal(err)
	}
	pod.StdinData, err = json.Marshal(&conf.PluginConf)
	if err != nil {
		t.Fatal(err)
	}
	if err := del(pod); err != nil {
		t.Fatal(err)
	}
	checkReserved(t, dir, 2)
}
