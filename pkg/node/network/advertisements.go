package network

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/kelp-project/kelp/pkg/node/network/podlink"
)

// ipv6Conf has a directory for each interface, and "default" with the values of future ones.
const ipv6Conf = "net/ipv6/conf/"

// The values of accept_ra.
const (
	acceptNever            = "0"
	acceptUnlessForwarding = "1"
	acceptAlways           = "2"
)

// advertisementSettings returns the settings with which the host accepts the same router advertisements as without
// forwarding. They must be written first: the kernel deletes the learned routes when forwarding is turned on.
func advertisementSettings(root, uplink string) []setting {
	read := func(path string) string {
		text, _ := os.ReadFile(filepath.Join(root, path)) // an interface can vanish
		return strings.TrimSpace(string(text))
	}
	// kelp changes the default before it turns on forwarding. So another program has made this host a router,
	// which ignores the advertisements of its networks also without kelp.
	isRouter := read(ipv6Conf+"all/forwarding") == "1" && read(ipv6Conf+"default/accept_ra") == acceptUnlessForwarding
	entries, _ := os.ReadDir(filepath.Join(root, ipv6Conf)) // without IPv6, the setting for forwarding fails
	var out []setting
	for _, entry := range entries {
		name := entry.Name()
		path := ipv6Conf + name + "/accept_ra"
		switch {
		case name == "all", strings.HasPrefix(name, podlink.Prefix): // a pod's interface is created with acceptNever
		case strings.HasPrefix(name, "flannel"): // it would inherit the default
			out = append(out, setting{path: path, value: acceptNever, optional: true})
		case isRouter && name != uplink:
		case read(path) == acceptUnlessForwarding:
			out = append(out, setting{path: path, value: acceptAlways, optional: true})
		}
	}
	return out
}
