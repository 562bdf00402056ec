package certificates

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/containerd/log"
	"github.com/mholt/acmez/v3/acme"

	"github.com/kelp-project/kelp/pkg/gateway/certificates/dns01"
)

// order stores the result of the last order, and places the next one if it is due. It returns when to
// call it again, or 0 for the next change.
func (c *Controller) order(ctx context.Context) (again time.Duration, err error) {
	if err := c.store(ctx); err != nil {
		return 0, err
	}
	if err := c.records.sweep(ctx, c.now().acme.DNS, time.Now()); err != nil {
		return 0, err
	}
	v := c.pendingView()
	next, found := v.nextOrder()
	if !found {
		return 0, nil
	}
	if wait := next.at.Sub(v.now); wait > 0 {
		return min(wait, c.askRenewal(ctx, v)), nil
	}
	if _, err := c.solver.addresses(ctx); errors.Is(err, errNoPods) {
		return retryInterval, nil // the gateway is starting
	} else if err != nil {
		return 0, err
	}
	// The catalog may be outdated, for example if another server has just ordered the certificate.
	for read := map[string]bool{}; !read[next.host.name]; {
		read[next.host.name] = true
		if _, err := c.refresh(ctx, v, next.host.name); err != nil {
			return 0, err
		}
		v.suggested = c.suggested(v)
		if next, found = v.nextOrder(); !found || next.at.After(v.now) {
			return retryInterval, nil
		}
	}
	c.result = c.place(ctx, v, next)
	if err := c.store(ctx); err != nil {
		return 0, err
	}
	return time.Millisecond, nil
}

// store stores the result of the last order.
func (c *Controller) store(ctx context.Context) error {
	if c.result == nil {
		return nil
	}
	c.publishing.Lock()
	defer c.publishing.Unlock()
	v := c.now()
	ca, err := c.loadCA(ctx, v.now)
	if err != nil {
		return err
	}
	v.ca = leafOf(ca.Cert)
	if err = c.publish(ctx, v, ca, *c.result); err == nil {
		c.result = nil
	}
	return err
}

// pendingView returns a view of the host names that have changed or failed, or that need a request to
// the ACME server soon. The check of all host names returns the others in time.
func (c *Controller) pendingView() view {
	c.catalog.toOrder(c.pending)
	v := c.catalog.view(c.now(), slices.Sorted(maps.Keys(c.pending))...)
	v.suggested, c.pending = c.suggested(v), map[string]bool{}
	soon := v.now.Add(2 * resyncInterval)
	for _, h := range v.hosts {
		cert := v.stored[h.name]
		if at, asks := c.askTime(v, h); v.orders(h) && v.orderTime(cert).Before(soon) || asks && at.Before(soon) {
			c.pending[h.name] = true
		}
	}
	return v
}

// obtain orders a certificate with the challenge that the settings select for its name.
func (c *Controller) obtain(ctx context.Context, server *acmeServer, o order) (certificate, error) {
	if !usesDNS(server.settings.DNS, o.host.name) {
		return server.obtain(ctx, o, acme.ChallengeTypeHTTP01, c.solver, orderTimeout)
	}
	solver, err := c.records.solverFor(ctx, server.settings.DNS, o.host.name)
	if err != nil {
		return certificate{}, err
	}
	obtained, err := server.obtain(ctx, o, acme.ChallengeTypeDNS01, solver, dns01.HookTimeout+propagationTimeout+orderTimeout)
	return obtained, solver.explain(err)
}

// place orders a certificate, and returns the result.
func (c *Controller) place(ctx context.Context, v view, o order) *change {
	server, err := newServer(v.acme, c.client)
	var obtained certificate
	if err == nil {
		obtained, err = c.obtain(ctx, server, o)
	}
	host := o.host.name
	switch {
	case err == nil:
		log.G(ctx).WithField("name", host).Info("obtained certificate")
		c.record(ctx, o.host.object, "CertificateIssued", "obtained a certificate for "+host+" from "+v.acme.Server)
		return &change{host: host, obtained: &obtained}
	case ctx.Err() != nil:
		return nil
	}
	failure := o.failed(v.acme.Server, reasonOf(err), time.Now(), server.notBefore())
	failure.DNS = dnsMethod(v.acme.DNS, host)
	if !server.counts(err) {
		failure.Count = max(failure.Count-1, 1) // a Secret that was missing for a while must not lengthen later pauses
		failure.Retry = later(time.Now().Add(localRetry), server.notBefore()).UTC().Truncate(time.Second)
	}
	log.G(ctx).WithField("name", host).WithField("reason", failure.Reason).WithField("retry", time.Until(failure.Retry).Round(time.Second)).Warn("failed to obtain certificate")
	c.record(ctx, o.host.object, reasonFailed, "failed to obtain a certificate for "+host+": "+failure.Reason)
	return &change{host: host, failure: failure}
}
