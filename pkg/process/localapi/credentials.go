package localapi

import (
	"net"
	"os"
	"syscall"
)

// rootListener accepts only connections of root and of the user that kelp runs as. It still
// protects the socket if its mode is changed.
type rootListener struct{ *net.UnixListener }

// Accept implements net.Listener.
func (l rootListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.AcceptUnix()
		if err != nil {
			return nil, err
		}
		if uid, err := peerUID(conn); err == nil && allowed(uid) {
			return conn, nil
		}
		_ = conn.Close()
	}
}

func allowed(uid uint32) bool { return uid == 0 || uid == uint32(os.Geteuid()) }

// peerUID returns the user that connected.
func peerUID(conn *net.UnixConn) (uid uint32, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var credErr error
	err = raw.Control(func(fd uintptr) {
		var cred *syscall.Ucred
		if cred, credErr = syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED); credErr == nil {
			uid = cred.Uid
		}
	})
	if err == nil {
		err = credErr
	}
	return uid, err
}
