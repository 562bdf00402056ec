package freeport_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/kelp-project/kelp/pkg/internal/freeport"
	"github.com/kelp-project/kelp/pkg/internal/nettest"
)

func TestReservedPortIsOnlyForItsServer(t *testing.T) {
	t.Parallel()
	if !nettest.Isolate(t) {
		return
	}
	// The kernel has a single port to assign.
	if err := errors.Join(
		netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}),
		os.WriteFile("/proc/sys/net/ipv4/ip_local_port_range", []byte("40000 40000"), 0),
	); err != nil {
		t.Fatal(err)
	}
	listen := func(port uint16) error {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err == nil {
			t.Cleanup(func() { _ = l.Close() })
		}
		return err
	}
	_, release, err := freeport.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	release()
	port, release, err := freeport.Reserve()
	if err != nil {
		t.Fatalf("a released port is not free: %v", err)
	}
	defer release()
	if _, _, err := freeport.Reserve(); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("a second reservation: got %v, want no free port", err)
	}
	if err := listen(0); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("another server: got %v, want no free port", err)
	}
	if _, err := net.Dial("tcp", "127.0.0.1:2379"); !errors.Is(err, syscall.EADDRNOTAVAIL) {
		t.Errorf("a connection: got %v, want no free port", err)
	}
	if err := listen(port); err != nil {
		t.Errorf("its server cannot listen: %v", err)
	}
}
