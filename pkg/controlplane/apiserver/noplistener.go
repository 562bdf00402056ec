package apiserver

import (
	"net"
	"sync"
)

// nopListener never accepts a connection. Upstream reads its address for the loopback client, and
// calls Accept when the API server is ready to serve.
//
// Upstream (Kubernetes 1.37) cannot run without a listener. Remove it when it can. TestControlPlane
// does not become ready if Accept is not called.
type nopListener struct {
	address   *net.TCPAddr
	accepting func()
	closed    chan struct{}
	close     func()
}

var _ net.Listener = (*nopListener)(nil)

// newNopListener returns a listener that calls accepting once, at the first Accept.
func newNopListener(address *net.TCPAddr, accepting func()) *nopListener {
	closed := make(chan struct{})
	return &nopListener{
		address:   address,
		accepting: sync.OnceFunc(accepting),
		closed:    closed,
		close:     sync.OnceFunc(func() { close(closed) }),
	}
}

// Accept blocks until Close.
func (l *nopListener) Accept() (net.Conn, error) {
	l.accepting()
	<-l.closed
	return nil, net.ErrClosed
}

// Close makes Accept return.
func (l *nopListener) Close() error {
	l.close()
	return nil
}

// Addr returns the address of the API server.
func (l *nopListener) Addr() net.Addr { return l.address }
