package certificates

import (
	"context"
	"errors"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/supervisor/names"
)

// order stores the result of the last order, and places the next one if it is due. It returns when to
// call it again, or 0 for the next change.
func (c *Controller) order(ctx context.Context) (again time.Duration) {
	again, err := c.step(ctx)
	if err == nil || ctx.Err() != nil {
		return again
	}
	log.G(ctx).WithError(err).WithField("retry", retryInterval).Warn("failed to process certificate orders")
	return retryInterval
}

func (c *Controller) step(ctx context.Context) (again time.Duration, err error) {
	if err := c.store(ctx); err != nil {
		return 0, err
	}
	v, err := c.view()
	if err != nil {
		return 0, err
	}
	v.suggested = c.suggested(v)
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
	// The cache may be outdated, for example if another server has just ordered the certificate.
	current, err := secretsOf(ctx, c.client, names.GatewayCertificates)
	if err != nil {
		return 0, err
	}
	v.stored = stored(current)
	v.suggested = c.suggested(v)
	if next, found = v.nextOrder(); !found || next.at.After(v.now) {
		return retryInterval, nil
	}
	c.result = c.place(ctx, v, next)
	return time.Millisecond, c.store(ctx)
}

// store stores the result of the last order.
func (c *Controller) store(ctx context.Context) error {
	if c.result == nil {
		return nil
	}
	err := c.publish(ctx, c.result)
	if err == nil {
		c.result = nil
	}
	return err
}

// place orders a certificate, and returns the result.
func (c *Controller) place(ctx context.Context, v view, o order) change {
	server, err := newServer(v.acme, c.client, c.solver)
	var obtained certificate
	if err == nil {
		obtained, err = server.obtain(ctx, o)
	}
	host := o.host.name
	switch {
	case err == nil:
		log.G(ctx).WithField("name", host).Info("obtained certificate")
		c.record(ctx, o.host.object, "CertificateIssued", "obtained a certificate for "+host+" from "+v.acme.Server)
		return func(stored map[string]certificate) { stored[host] = obtained }
	case ctx.Err() != nil:
		return nil
	}
	failure := o.failed(v.acme.Server, reasonOf(err), time.Now(), server.notBefore())
	if !server.counts(err) {
		failure.Retry = later(time.Now().Add(localRetry), server.notBefore()).UTC().Truncate(time.Second)
	}
	log.G(ctx).WithField("name", host).WithField("reason", failure.Reason).WithField("retry", time.Until(failure.Retry).Round(time.Second)).Warn("failed to obtain certificate")
	c.record(ctx, o.host.object, reasonFailed, "failed to obtain a certificate for "+host+": "+failure.Reason)
	return func(stored map[string]certificate) {
		changed := stored[host]
		changed.Host, changed.Failure = host, failure
		stored[host] = changed
	}
}
