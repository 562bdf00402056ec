package freeport

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// Reserve returns a TCP port on 127.0.0.1 that the kernel assigns to no other socket until release is
// called, not even as the source port of a connection. A server can listen on it, because Go sets
// SO_REUSEADDR. Without a server, connections are refused.
func Reserve() (port uint16, release func(), err error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, nil, fmt.Errorf("reserve port: %w", err)
	}
	release = func() { _ = unix.Close(fd) }
	reuseErr := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	bindErr := unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}})
	address, err := unix.Getsockname(fd)
	if err := errors.Join(reuseErr, bindErr, err); err != nil {
		release()
		return 0, nil, fmt.Errorf("reserve port: %w", err)
	}
	return uint16(address.(*unix.SockaddrInet4).Port), release, nil //nolint:forcetypeassert // the socket is AF_INET
}
