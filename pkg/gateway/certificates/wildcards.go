package certificates

// wildcard is the state of the wildcard that matches a host name. Both fields can be zero.
type wildcard struct {
	host   host
	stored certificate
}

// wildcardOf returns the wildcard that matches a name, or "" if the name is one.
func wildcardOf(name string) string {
	if subjects := subjectsFor(name); subjects[0] != subjects[1] {
		return subjects[1]
	}
	return ""
}

// hasWildcard reports whether a valid wildcard certificate of an ACME server matches a name.
func (v view) hasWildcard(name string) bool {
	c := v.wildcards[name].stored
	return c.Server != "" && c.leaf != nil && v.now.Before(c.leaf.NotAfter)
}

// sharesWildcard reports whether the orders for a wildcard replace those for a name. The wildcard can
// belong to another namespace. So a name keeps a certificate that it has, and waits for a wildcard
// whose orders fail only if it has asked for it.
func (v view) sharesWildcard(h host) bool {
	w := v.wildcards[h.name]
	if w.host.name == "" || !v.wantsACME(w.host) || v.stored[h.name].Server != "" {
		return false
	}
	return h.asksForWildcard || w.stored.Failure == nil || v.hasWildcard(h.name)
}

// hidesWildcard reports whether a certificate of the internal CA would replace a better one: the gateway
// prefers exact names. A wildcard that was removed serves a name until its own order has ended.
func (v view) hidesWildcard(h host) bool {
	own := v.stored[h.name]
	if own.Server != "" || !v.hasWildcard(h.name) || !v.wantsACME(h) {
		return false
	}
	return own.Failure == nil || v.sharesWildcard(h)
}
