package logstream

import (
	"errors"
	"io"
	"os"
	"os/signal"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// patience is how long a message waits for a reader that has taken the previous one.
	patience = time.Second
	// chunk is how many bytes a writable pipe takes without blocking.
	chunk = 4096
)

// Stream is the output of a log. It is safe for concurrent use.
type Stream struct {
	fd      int
	journal string // the path of journald's socket, or "" with another reader
	gap     func(dropped int) []byte

	mu      sync.Mutex
	dropped int  // messages since the last one that was written
	midLine bool // whether the reader has only the beginning of a message
}

// New returns the Stream of a file descriptor. After dropped messages, it writes the line that gap returns.
func New(fd int, gap func(dropped int) []byte) *Stream {
	// Go ends a process that writes to a broken standard output, unless it handles the signal. Containers
	// would inherit an ignored one.
	signal.Notify(make(chan os.Signal, 1), unix.SIGPIPE)
	return &Stream{fd: fd, journal: journalOf(fd), gap: gap}
}

// Write writes or drops one message. It returns no error, because loggers print that to the same reader.
func (s *Stream) Write(message []byte) (int, error) {
	if len(message) == 0 {
		return 0, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.deliver(message)
	broken := errors.Is(err, unix.EPIPE) || errors.Is(err, unix.ECONNRESET)
	if broken && s.journal != "" {
		if err = reconnect(s.fd, s.journal); err == nil {
			s.midLine = false
			err = s.deliver(message)
		}
	}
	if err != nil {
		s.dropped++
	}
	return len(message), nil
}

func (s *Stream) deliver(message []byte) error {
	if s.dropped > 0 {
		line := s.gap(s.dropped)
		if s.midLine {
			line = append([]byte("\n"), line...)
		}
		if err := s.send(line, 0); err != nil {
			return err
		}
		s.dropped = 0
	}
	return s.send(message, patience)
}

// send leaves the descriptor in blocking mode, because other processes can share it.
func (s *Stream) send(text []byte, limit time.Duration) error {
	for len(text) > 0 {
		if err := awaitRoom(s.fd, time.Now().Add(limit)); err != nil {
			return err
		}
		n, err := unix.Write(s.fd, text[:min(len(text), chunk)])
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil:
			return err
		case n == 0:
			return io.ErrShortWrite
		}
		text = text[n:]
		s.midLine = len(text) > 0
	}
	return nil
}

// awaitRoom returns nil when a write would succeed or fail at once.
func awaitRoom(fd int, deadline time.Time) error {
	for {
		left := max(time.Until(deadline), 0)
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, int(left.Milliseconds()))
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err == nil && ready == 0 {
			return os.ErrDeadlineExceeded
		}
		return err
	}
}
