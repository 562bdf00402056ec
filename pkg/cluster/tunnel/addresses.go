package tunnel

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
)

// addressesHeader has the addresses of the agent that opens a tunnel.
const addressesHeader = "Kelp-Node-Address"

// AddressesOf returns the addresses of the agent that requests a tunnel.
func AddressesOf(r *http.Request) []netip.Addr {
	var addresses []netip.Addr
	for _, text := range r.Header.Values(addressesHeader) {
		if a, err := netip.ParseAddr(text); err == nil {
			addresses = append(addresses, a)
		}
	}
	return addresses
}

// errForeignAddress is the response of an agent to a connection to an address that it does not have.
var errForeignAddress = errors.New("403 Forbidden")

// HasAddress reports whether the agent behind the tunnel of a node responds, and has an address. Agents
// connect only to their own addresses, so it does not matter whether the port is open.
func (h *Hub) HasAddress(ctx context.Context, node string, address netip.Addr) bool {
	const kubeletPort = 10250
	conn, err := h.Dial(ctx, node, netip.AddrPortFrom(address, kubeletPort).String())
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return !errors.Is(err, ErrNoTunnel) && !errors.Is(err, errForeignAddress) && ctx.Err() == nil
}
