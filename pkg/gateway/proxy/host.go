package proxy

import (
	"net/netip"
	"strconv"
	"strings"
)

// validHost reports whether the host of a request is a name or an IP address with an optional port.
// Rules are chosen by the name, but login services get the whole text in a URL, so nothing else may be
// in it. The servers for HTTP/1.1, 2 and 3 each accept other texts. Clients of HTTP/1.0 send no host.
func validHost(host string) bool {
	if host == "" {
		return true
	}
	name := host
	colon := strings.LastIndexByte(host, ':')
	if colon > strings.LastIndexByte(host, ']') {
		if !validPort(host[colon+1:]) {
			return false
		}
		name = host[:colon]
	}
	return validName(name) || validIPv6(name)
}

func validPort(text string) bool {
	_, err := strconv.ParseUint(text, 10, 16)
	return err == nil || text == ""
}

// validName accepts IPv4 addresses, too.
func validName(name string) bool {
	for label := range strings.SplitSeq(strings.TrimSuffix(name, "."), ".") {
		if label == "" || strings.ContainsFunc(label, notInLabel) {
			return false
		}
	}
	return true
}

func notInLabel(c rune) bool {
	switch {
	case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		return false
	}
	return c != '-' && c != '_'
}

func validIPv6(name string) bool {
	text, opened := strings.CutPrefix(name, "[")
	text, closed := strings.CutSuffix(text, "]")
	address, err := netip.ParseAddr(text)
	return opened && closed && err == nil && address.Is6() && address.Zone() == ""
}
