package tunnel

import (
	"errors"
	"io"
	"net"
	"time"
)

// streamConn lets an HTTP client use a connection through a tunnel. It has no deadlines: the client closes it
// when its request ends.
type streamConn struct{ io.ReadWriteCloser }

// LocalAddr implements net.Conn.
func (streamConn) LocalAddr() net.Addr { return &net.TCPAddr{} }

// RemoteAddr implements net.Conn.
func (streamConn) RemoteAddr() net.Addr { return &net.TCPAddr{} }

// SetDeadline implements net.Conn.
func (streamConn) SetDeadline(time.Time) error { return errors.ErrUnsupported }

// SetReadDeadline implements net.Conn.
func (streamConn) SetReadDeadline(time.Time) error { return errors.ErrUnsupported }

// SetWriteDeadline implements net.Conn.
func (streamConn) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }
