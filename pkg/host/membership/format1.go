package membership

import (
	"encoding/json"
	"net"
	"net/netip"
)

// ServerAt returns a server of which only the address of its API is known, host:port. Its name is
// the host.
func ServerAt(api string) Server {
	host, _, _ := net.SplitHostPort(api)
	address, _ := netip.ParseAddr(host) // none for a host name
	return Server{Name: host, Address: address, API: api}
}

// UnmarshalJSON also accepts the address of the API alone, as in format 1. kelp check and the
// rehearsal of an upgrade read the file before it is migrated.
func (s *Server) UnmarshalJSON(text []byte) error {
	var api string
	if json.Unmarshal(text, &api) == nil {
		*s = ServerAt(api)
		return nil
	}
	type fields Server // without this method
	return json.Unmarshal(text, (*fields)(s))
}
