package logstream

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func gap(dropped int) []byte { return fmt.Appendf(nil, "dropped %d\n", dropped) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func checkRest(t *testing.T, r io.Reader, want string) {
	t.Helper()
	if got, err := io.ReadAll(r); err != nil || string(got) != want {
		t.Errorf("the reader got %q, %v, want %q", got, err, want)
	}
}

func TestProcessOutlivesReaderOfItsLog(t *testing.T) {
	if os.Getenv("WRITE_LOG") != "" {
		fmt.Fprintln(New(unix.Stderr, gap), "a message")
		fmt.Fprintln(os.Stderr, "a message of a library")
		return
	}
	r, w, err := os.Pipe()
	check(t, err)
	defer w.Close()
	check(t, r.Close())
	child := exec.Command(os.Args[0], "-test.run="+t.Name())
	child.Env = append(os.Environ(), "WRITE_LOG=1")
	child.Stderr = w
	check(t, child.Run())
}

func TestReaderThatHangsBlocksNoWriter(t *testing.T) {
	r, w, err := os.Pipe()
	check(t, err)
	defer r.Close()
	size, err := unix.FcntlInt(w.Fd(), unix.F_GETPIPE_SZ, 0)
	check(t, err)
	s := New(int(w.Fd()), gap)
	fmt.Fprintln(s, strings.Repeat("x", 2*size))
	for range 9999 {
		fmt.Fprintln(s, "lost")
	}
	_, err = r.Read(make([]byte, size))
	check(t, err)
	fmt.Fprintln(s, "back")
	check(t, w.Close())
	checkRest(t, r, "\ndropped 10000\nback\n")
}

func TestLogContinuesInNewJournal(t *testing.T) {
	t.Chdir(t.TempDir()) // The path of a socket must be short.
	const path = "run/systemd/journal/stdout"
	check(t, os.MkdirAll("run/systemd/journal", 0o700))
	journal, err := net.Listen("unix", path)
	check(t, err)
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	check(t, err)
	check(t, unix.Connect(fd, &unix.SockaddrUnix{Name: path}))
	check(t, journal.Close())

	s := New(fd, gap) // as after a restart in the same process
	fmt.Fprintln(s, "lost")
	journal, err = net.Listen("unix", path)
	check(t, err)
	defer journal.Close()
	fmt.Fprintln(s, "back")
	check(t, unix.Close(fd))
	if s.dropped > 0 {
		t.Fatal("the stream has not connected again")
	}
	conn, err := journal.Accept()
	check(t, err)
	defer conn.Close()
	checkRest(t, conn, header+"dropped 1\nback\n")
}
