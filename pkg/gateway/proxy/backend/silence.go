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
	silenceChecks = 10
	// lostChecks is how many of them suffice if the endpoint answers no new connection either, and
	// another one can take its requests.
	lostChecks = 3
)

// closeIfSilent checks a connection until it is closed, and closes it if the other side has failed.
// The option TCP_USER_TIMEOUT would also close that of a backend which only pauses to read an upload.
// The endpoint can be nil.
func closeIfSilent(c *net.TCPConn, e *Endpoint, failed int) {
	time.AfterFunc(silence/silenceChecks, func() {
		info, open := stateOf(c)
		switch {
		case !open:
			if e != nil {
				e.set.connections.Delete(c)
			}
		case !unanswered(info):
			closeIfSilent(c, e, 0)
		default:
			handleSilence(c, e, failed+1)
			closeIfSilent(c, e, failed+1)
		}
	})
}

// handleSilence reacts to a connection that has failed a number of checks in a row.
func handleSilence(c *net.TCPConn, e *Endpoint, failed int) {
	switch {
	case failed >= lostChecks && e.replaceable():
		e.closeSilentConnections()
		reset(c)
	case failed >= silenceChecks:
		reset(c)
	default:
		e.suspect()
	}
}

func reset(c *net.TCPConn) {
	_ = c.SetLinger(0)
	_ = c.Close()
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
