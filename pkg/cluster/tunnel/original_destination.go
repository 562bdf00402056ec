package tunnel

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"
)

// soOriginalDst is SO_ORIGINAL_DST in linux/netfilter_ipv4.h, and IP6T_SO_ORIGINAL_DST.
const soOriginalDst = 80

// originalDestination returns the destination of a connection before it was redirected.
func originalDestination(conn net.Conn) (netip.AddrPort, error) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return netip.AddrPort{}, errors.New("read original destination: not a TCP connection")
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("read original destination: %w", err)
	}
	isIPv6 := false
	if a, ok := conn.LocalAddr().(*net.TCPAddr); ok {
		isIPv6 = a.IP.To4() == nil
	}
	var found netip.AddrPort
	var failed error
	err = raw.Control(func(fd uintptr) { found, failed = readOption(int(fd), isIPv6) })
	if err := cmp.Or(err, failed); err != nil {
		return netip.AddrPort{}, fmt.Errorf("read original destination: %w", err)
	}
	return found, nil
}

// readOption reads the socket option. Package unix has no function for it, so it uses those for
// options of the same size.
func readOption(fd int, isIPv6 bool) (netip.AddrPort, error) {
	if isIPv6 {
		info, err := unix.GetsockoptIPv6MTUInfo(fd, unix.SOL_IPV6, soOriginalDst)
		if err != nil {
			return netip.AddrPort{}, err
		}
		var port [2]byte // in network byte order
		binary.NativeEndian.PutUint16(port[:], info.Addr.Port)
		return netip.AddrPortFrom(netip.AddrFrom16(info.Addr.Addr), binary.BigEndian.Uint16(port[:])), nil
	}
	mreq, err := unix.GetsockoptIPv6Mreq(fd, unix.SOL_IP, soOriginalDst)
	if err != nil {
		return netip.AddrPort{}, err
	}
	b := mreq.Multiaddr // family, port, address
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[4:8])), binary.BigEndian.Uint16(b[2:4])), nil
}
