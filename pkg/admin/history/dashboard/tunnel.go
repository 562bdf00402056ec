package dashboard

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// sharedAddresses are those of RFC 6598, which carriers, some clouds and Tailscale use.
var sharedAddresses = netip.MustParsePrefix("100.64.0.0/10")

// Tunnel returns the command that makes the URL work on another machine. It names the address by which
// the user has logged in, or host if the environment lacks that, as it does after sudo. Behind NAT,
// that address is unknown, and the command contains a placeholder.
func (s *Server) Tunnel(getenv func(string) string, host string) string {
	port := s.listener.Addr().(*net.TCPAddr).Port
	command := fmt.Sprintf("ssh -L %d:127.0.0.1:%d -N ", port, port)
	// The variable has the address and port of the client, and then those of the server.
	if connection := strings.Fields(getenv("SSH_CONNECTION")); len(connection) == 4 {
		host = connection[2]
		if isPublic(connection[0]) && !isPublic(host) {
			host = "PUBLIC_ADDRESS"
		}
		if connection[3] != "22" {
			command += "-p " + printable.ShellWord(connection[3]) + " "
		}
	}
	if user := cmp.Or(getenv("SUDO_USER"), getenv("USER")); user != "" {
		host = user + "@" + host
	}
	return command + printable.ShellWord(host)
}

// isPublic reports whether a text is an address that the internet routes.
func isPublic(text string) bool {
	address, err := netip.ParseAddr(text)
	if err != nil {
		return false
	}
	address = address.Unmap()
	return address.IsGlobalUnicast() && !address.IsPrivate() && !sharedAddresses.Contains(address)
}
