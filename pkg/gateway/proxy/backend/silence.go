package backend

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// silence is how long an endpoint may not confirm that it has received data. A node that fails
	// does not close its connections.
	silence = 10 * time.Second
	// silenceChecks is how often a connection is checked in this time.
	silenceChecks = 4
)

// closeIfSilent checks a connection until it is closed, and closes it if the other side has failed.
// The option TCP_USER_TIMEOUT would also close that of a backend which only pauses to read an upload.
func closeIfSilent(c *net.TCPConn, failed int) {
	time.AfterFunc(silence/silenceChecks, func() {
		info, open := stateOf(c)
		switch {
		case !open:
		case !unanswered(info):
			closeIfSilent(c, 0)
		case failed+1 < silenceChecks:
			closeIfSilent(c, failed+1)
		default:
			_ = c.SetLinger(0)
			_ = c.Close()
		}
	})
}

func stateOf(c *net.TCPConn) (info *unix.TCPInfo, open bool) {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, false
	}
	closed := raw.Control(func(fd uintptr) { info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) })
	return info, closed == nil && err == nil
}

// unanswered reports whether the kernel has sent data again, or probes, and has received nothing since.
// The kernel of a busy backend answers both. Times are milliseconds before now.
func unanswered(info *unix.TCPInfo) bool {
	const roundTrip = 100
	return info.Probes > 0 || info.Retransmits > 0 && info.Last_ack_recv > info.Last_data_sent+roundTrip
}
