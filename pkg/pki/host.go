package pki

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/kelp-project/kelp/pkg/config"
)

// userPrefix is before the node's name in the common name of a kubelet's certificate.
const userPrefix = "system:node:"

// DetectHost returns the properties of this machine on which the configuration depends. Once the
// machine has a node, the name of that is in the certificate of the kubelet. Users who cannot read
// it get only the host name.
func DetectHost(p config.Paths) (config.Host, error) {
	h, err := config.DetectHost()
	if err != nil {
		return h, err
	}
	file := FilesOf(p, Kubelet).Cert
	text, err := os.ReadFile(file)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ENOTDIR):
		return h, nil
	case err != nil:
		return h, fmt.Errorf("read name of the node from %s: %w", file, err)
	}
	if chain, err := ParseChain(text); err == nil { // a damaged certificate is issued again
		h.Node = strings.TrimPrefix(chain[0].Subject.CommonName, userPrefix)
		h.Registered = registeredAddresses(p)
	}
	return h, nil
}

// registeredAddresses returns the addresses of the node, one per IP family. In the serving certificate
// of the kubelet, they precede the external ones.
func registeredAddresses(p config.Paths) (found []netip.Addr) {
	chain, err := ReadChain(FilesOf(p, KubeletServing).Cert)
	if err != nil {
		return nil
	}
	for _, ip := range chain[0].IPAddresses {
		a, _ := netip.AddrFromSlice(ip)
		if a = a.Unmap(); a.IsGlobalUnicast() && !slices.ContainsFunc(found, func(other netip.Addr) bool { return other.Is6() == a.Is6() }) {
			found = append(found, a)
		}
	}
	return found
}
