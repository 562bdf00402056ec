package certificates

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const (
	day = 24 * time.Hour
	// internalValidity is the validity of certificates of the internal CA.
	internalValidity = 90 * day
	// retention is how long a certificate is stored after its host name was removed. Let's Encrypt
	// issues only five certificates per week for the same name.
	retention = 30 * day
	// firstRetry and lastRetry limit the pause after a failed order, which doubles each time. Let's
	// Encrypt accepts five failures per hour and name.
	firstRetry = 5 * time.Minute
	lastRetry  = 12 * time.Hour
	// localRetry is the pause after failures on the way to the ACME server, such as a missing file, an
	// unreachable server, or a gateway pod that does not serve the challenge yet.
	localRetry = time.Minute
	// longestRetry limits the pause that an ACME server can ask for. The limits of Let's Encrypt last a week.
	longestRetry = 7 * day
	// maxSkew is how far clocks can differ without being wrong.
	maxSkew = time.Hour
)

// view is the state from which the certificates and orders of some host names follow.
type view struct {
	now    time.Time
	hosts  []host
	stored map[string]certificate // by host name
	acme   config.ACME
	ca     *x509.Certificate // the internal CA
	// suggested contains when the ACME server recommends to renew a certificate, by host name.
	suggested map[string]time.Time
	wildcards map[string]wildcard // by the host names that they match
}

// certificates returns the certificates to store, by host name, and whether they differ from the
// stored ones.
func (v view) certificates() (next map[string]certificate, changed bool) {
	next = map[string]certificate{}
	needed := map[string]host{}
	for _, h := range v.hosts {
		needed[h.name] = h
		if _, exists := v.stored[h.name]; !exists && !v.hidesWildcard(h) {
			next[h.name], changed = certificate{Status: Status{Host: h.name}}, true
		}
	}
	for name, c := range v.stored {
		before := c.Status
		if h, used := needed[name]; used && v.hidesWildcard(h) {
			changed = true
			continue
		} else if used {
			c.UnusedSince = time.Time{}
			if !v.orders(h) {
				c.Failure = nil
			}
			if v.needsInternal(h, c) {
				c = certificate{Status: Status{Host: name, Failure: c.Failure}}
			}
		} else if keepFailure := c.Failure != nil && !v.hasWildcard(name); c.Server == "" && !keepFailure { // others are free
			changed = true
			continue
		} else if c.UnusedSince.IsZero() {
			c.UnusedSince = v.now
		} else if c.leaf == nil || v.now.After(c.leaf.NotAfter) || v.now.Sub(c.UnusedSince) > retention {
			changed = true
			continue
		}
		next[name] = c
		changed = changed || c.leaf == nil || c.Status != before
	}
	return next, changed
}

// needsInternal reports whether the internal CA must issue a certificate for a name that has one.
func (v view) needsInternal(h host, c certificate) bool {
	switch {
	case c.leaf == nil || v.now.After(c.leaf.NotAfter):
		return true
	case c.Server == "" && v.now.Before(c.leaf.NotBefore): // the clock was set back
		return true
	case c.Server == "":
		return !v.now.Before(renewal(c.leaf)) || !bytes.Equal(c.leaf.RawIssuer, v.ca.RawSubject) || !bytes.Equal(c.leaf.AuthorityKeyId, v.ca.SubjectKeyId)
	case v.orders(h):
		return false
	}
	return h.issuer == routing.IssuerInternal || !v.now.Before(renewal(c.leaf))
}

// renewal returns when a third of a certificate's validity remains.
func renewal(c *x509.Certificate) time.Time {
	return c.NotAfter.Add(-c.NotAfter.Sub(c.NotBefore) / 3)
}

// orders reports whether a name gets a certificate of its own from the ACME server.
func (v view) orders(h host) bool { return v.wantsACME(h) && !v.sharesWildcard(h) }

// wantsACME reports whether the certificate for a name comes from the ACME server.
func (v view) wantsACME(h host) bool {
	byDefault := h.issuer == routing.IssuerDefault && v.acme.Email != ""
	enabled := h.issuer == routing.IssuerACME || byDefault
	return enabled && canValidate(v.acme, h.name)
}

// order is a certificate to order from the ACME server.
type order struct {
	host host
	at   time.Time // not before
	last certificate
}

// nextOrder returns the next order, and false if there is none. Names without failures come first, and
// those of namespaces with few failures: one with many invalid names must not delay the others.
func (v view) nextOrder() (order, bool) {
	var all []order
	failures := map[string]int{} // by namespace
	for _, h := range v.hosts {
		failures[h.object.namespace] += v.stored[h.name].failures()
		if v.orders(h) {
			all = append(all, order{h, v.orderTime(v.stored[h.name]), v.stored[h.name]})
		}
	}
	if len(all) == 0 {
		return order{}, false
	}
	return slices.MinFunc(all, func(a, b order) int {
		return cmp.Or(later(a.at, v.now).Compare(later(b.at, v.now)), failures[a.host.object.namespace]-failures[b.host.object.namespace], a.last.failures()-b.last.failures(), a.at.Compare(b.at))
	}), true
}

// orderTime returns when a certificate must be ordered. Failures of another ACME server, or with other
// settings of DNS-01, do not count.
func (v view) orderTime(c certificate) time.Time {
	var at time.Time
	if c.leaf != nil && c.Server == v.acme.Server {
		at = renewal(c.leaf)
		if suggested, ok := v.suggested[c.Host]; ok && suggested.Before(c.leaf.NotAfter) {
			at = suggested
		}
	}
	if c.Failure == nil {
		return at
	}
	fromWrongClock := c.Failure.Retry.Sub(v.now) > longestRetry+maxSkew
	if !fromWrongClock && c.Failure.Server == v.acme.Server && c.Failure.DNS == dnsMethod(v.acme.DNS, c.Host) {
		return later(at, c.Failure.Retry)
	}
	return at
}

func (c certificate) failures() int {
	if c.Failure == nil {
		return 0
	}
	return c.Failure.Count
}

// failed returns the state after an order has failed. The ACME server accepts the next one at notBefore.
func (o order) failed(server, reason string, now, notBefore time.Time) *Failure {
	count := 1
	if last := o.last.Failure; last != nil && last.Server == server {
		count += last.Count
	}
	pause := min(firstRetry<<min(count-1, 10), lastRetry)
	return &Failure{Server: server, Count: count, Reason: reason, Retry: later(now.Add(pause), notBefore).UTC().Truncate(time.Second)}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
