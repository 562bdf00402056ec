package issue

import "net/netip"

// PageSource is a pod whose error page can explain why a site does not work.
type PageSource struct {
	Address netip.AddrPort
	Host    string // a name of the site, or empty
	Status  int    // that its visitors get
}
