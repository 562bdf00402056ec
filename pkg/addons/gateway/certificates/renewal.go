package certificates

import (
	"context"
	"errors"
	"time"

	"github.com/containerd/log"
	"github.com/mholt/acmez/v3/acme"
)

const (
	// askInterval is how often the ACME server is asked when to renew a certificate, unless it says how
	// often. It changes its answer if it must revoke certificates.
	askInterval = 6 * time.Hour
	// askTimeout limits a request, because orders wait for it.
	askTimeout = time.Minute
)

// renewInfo is when the ACME server recommends to renew a certificate.
type renewInfo struct {
	acme.RenewalInfo
	serial string    // of the certificate
	next   time.Time // when to ask again
}

// suggested returns the recommended times for the stored certificates, by host name.
func (c *Controller) suggested(v view) map[string]time.Time {
	times := map[string]time.Time{}
	for host, info := range c.renewals {
		if leaf := v.stored[host].leaf; leaf != nil && leaf.SerialNumber.String() == info.serial && info.HasWindow() {
			times[host] = info.SelectedTime
		}
	}
	return times
}

// askRenewal asks the ACME server for the time of one renewal, if that is due. It returns when to call
// it again.
func (c *Controller) askRenewal(ctx context.Context, v view) (again time.Duration) {
	again = askInterval
	for _, h := range v.hosts {
		cert := v.stored[h.name]
		if !v.orders(h) || cert.leaf == nil || cert.Server != v.acme.Server {
			continue
		}
		last, serial := c.renewals[h.name], cert.leaf.SerialNumber.String()
		if wait := last.next.Sub(v.now); last.serial == serial && wait > 0 {
			again = min(again, wait)
			continue
		}
		info := renewInfo{serial: serial, next: v.now.Add(askInterval)}
		if err := c.ask(ctx, v, cert, &info); err != nil && !errors.Is(err, acme.ErrUnsupported) {
			log.G(ctx).WithError(err).WithField("name", h.name).Debug("failed to get ACME renewal information")
		}
		if last.serial == serial && last.SameWindow(info.RenewalInfo) {
			info.SelectedTime = last.SelectedTime // it is random
		}
		c.renewals[h.name] = info
		return time.Millisecond
	}
	return again
}

func (c *Controller) ask(ctx context.Context, v view, cert certificate, info *renewInfo) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	server, err := newServer(v.acme, c.client, c.solver)
	if err != nil {
		return err
	}
	if info.RenewalInfo, err = server.client.GetRenewalInfo(ctx, cert.leaf); err == nil && info.RetryAfter != nil {
		info.next = later(*info.RetryAfter, v.now.Add(time.Minute))
	}
	return err
}
