package logstream

import (
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// header starts a stream, as in sd_journal_stream_fd(3). Its lines are the identifier, the unit, the priority
// daemon.info, whether lines can have a level, and whether to forward them to syslog, kmsg and the console.
const header = "kelp\n\n30\n1\n0\n0\n0\n"

// sendBuffer is the size in bytes that systemd gives the streams of services.
const sendBuffer = 8 << 20

// journalOf returns the socket of journald to which a descriptor is or was connected, or "".
func journalOf(fd int) string {
	peer, _ := unix.Getpeername(fd) // It fails for a file or a pipe.
	address, isUnix := peer.(*unix.SockaddrUnix)
	if isUnix && strings.Contains(address.Name, "/systemd/journal") && filepath.Base(address.Name) == "stdout" {
		return address.Name
	}
	return ""
}

// reconnect replaces a descriptor by a new stream to journald, so that the report of a panic gets there, too.
// systemd keeps the streams during a restart of journald, but not after a stop.
func reconnect(fd int, journal string) error {
	socket, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	if err := unix.Connect(socket, &unix.SockaddrUnix{Name: journal}); err != nil {
		return err
	}
	_ = unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, sendBuffer) // The default size works, too.
	if _, err := unix.Write(socket, []byte(header)); err != nil {
		return err
	}
	if err := unix.SetNonblock(socket, false); err != nil {
		return err
	}
	if fd == unix.Stderr && journalOf(unix.Stdout) == journal {
		if err := unix.Dup3(socket, unix.Stdout, 0); err != nil {
			return err
		}
	}
	return unix.Dup3(socket, fd, 0)
}
