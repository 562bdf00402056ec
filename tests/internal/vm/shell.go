package vm

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
)

// shellPort is where systemd starts a shell for each connection.
const shellPort = 23

// Shell runs a script as root with bash -eu, and returns all its output without surrounding space.
// While the machine boots, it can block until ctx is done.
func (m *Machine) Shell(ctx context.Context, script string) (string, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", m.Addresses[shellPort])
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	const mark = "@@ exit status "
	if _, err := fmt.Fprintf(conn, "(set -eu\n%s\n) </dev/null; echo %s$?; exit\n", script, mark); err != nil {
		return "", err
	}
	all, err := io.ReadAll(conn)
	out, status, ended := strings.Cut(strings.TrimSpace(string(all)), mark)
	out = strings.TrimSpace(out)
	switch {
	case !ended:
		return out, fmt.Errorf("%s: lost the connection (%v): %s", script, err, out)
	case status != "0":
		return out, fmt.Errorf("%s: exit status %s: %s", script, status, out)
	}
	return out, nil
}
