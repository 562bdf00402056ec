// Package sockets lists the listening sockets of the machine, and creates private ones.
package sockets

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Socket is a listening socket.
type Socket struct {
	Address netip.AddrPort
	Inode   string
}

// accepting has the kernel's states of sockets that accept connections: LISTEN, and CLOSE for UDP.
var accepting = map[string]string{"tcp": "0A", "udp": "07"}

// Listening returns the sockets of this network namespace for the protocol tcp or udp.
func Listening(proc, protocol string) ([]Socket, error) {
	var all []Socket
	for _, name := range []string{protocol, protocol + "6"} {
		text, err := os.ReadFile(filepath.Join(proc, "net", name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a kernel can lack IPv6
			return nil, fmt.Errorf("list sockets: %w", err)
		}
		for line := range strings.Lines(string(text)) {
			if s, ok := parse(line, accepting[protocol]); ok {
				all = append(all, s)
			}
		}
	}
	return all, nil
}

// parse returns the socket in a line of the kernel's list, if it has the state:
//
//	0: 0100007F:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000 0 0 23456 1 …
func parse(line, state string) (Socket, bool) {
	f := strings.Fields(line)
	if len(f) < 10 || f[3] != state {
		return Socket{}, false
	}
	address, number, _ := strings.Cut(f[1], ":")
	raw, err := hex.DecodeString(address)
	n, portErr := strconv.ParseUint(number, 16, 16)
	if err != nil || portErr != nil || len(raw)%4 != 0 {
		return Socket{}, false
	}
	// The kernel prints groups of 32 bits in the byte order of the host.
	for i := 0; i < len(raw); i += 4 {
		binary.NativeEndian.PutUint32(raw[i:], binary.BigEndian.Uint32(raw[i:]))
	}
	ip, ok := netip.AddrFromSlice(raw)
	return Socket{netip.AddrPortFrom(ip.Unmap(), uint16(n)), f[9]}, ok
}

// ListenPrivate listens on a unix socket that only its owner can use. It replaces the socket of a
// process that was killed.
func ListenPrivate(path string) (net.Listener, error) {
	_ = os.Remove(path) // Listen fails if it stays
	listener, err := net.Listen("unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	return listener, nil
}
