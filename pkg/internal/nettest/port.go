package nettest

import (
	"errors"
	"testing"

	"golang.org/x/sys/unix"
)

// ReservePort returns a TCP port on 127.0.0.1 that the kernel assigns to no other socket until the
// test ends. A server can listen on it, because Go sets SO_REUSEADDR. Without a server, connections
// are refused.
func ReservePort(t testing.TB) int {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })
	if err := errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
		unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}),
	); err != nil {
		t.Fatal(err)
	}
	address, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return address.(*unix.SockaddrInet4).Port //nolint:forcetypeassert // the socket is AF_INET
}
