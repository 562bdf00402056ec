package pipe

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// linger is how long one direction may continue after the other one has failed. It is the default
// lingering_time of nginx.
const linger = 30 * time.Second

// Copy copies in both directions until both have reached their end, and passes half closes on. If one
// side fails, the other one can still read what it has sent. Closing a net.Conn ends both directions
// at once. The caller has to close both connections.
func Copy(a, b io.ReadWriteCloser) {
	copying, done := context.WithCancel(context.Background())
	var both, timers sync.WaitGroup
	closeAfter := func(d time.Duration) {
		timers.Go(func() {
			poll.Pause(copying, d)
			_, _ = a.Close(), b.Close()
		})
	}
	both.Go(func() { one(a, b, closeAfter) })
	both.Go(func() { one(b, a, closeAfter) })
	both.Wait()
	done()
	timers.Wait()
}

// one copies one direction and passes its end on.
func one(to io.Writer, from io.Reader, closeAfter func(time.Duration)) {
	_, err := io.Copy(to, from)
	half, can := to.(interface{ CloseWrite() error })
	if !can || errors.Is(err, net.ErrClosed) {
		closeAfter(0)
		return
	}
	_ = half.CloseWrite() // fails only on a closed connection
	if err != nil {
		// A sender whose write fails would not read the rest of its response.
		closeAfter(linger)
		_, _ = io.Copy(io.Discard, from)
	}
}
